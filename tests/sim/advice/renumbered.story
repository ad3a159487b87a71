# Machine 2 dies, and returns as node 4.
> nodes 3 spares 1
> 1 fence-program
> 1 boot 1
> 1 boot 2
> 1 boot 3
> 5 activate 1
> 5.2 activate 2
> 8 write 2 1
> 9 slow-cluster 1 100
> 10 die 2
> 15 retire 2
> 20 enlist 2 4
> 20 boot 2
> 50 end
