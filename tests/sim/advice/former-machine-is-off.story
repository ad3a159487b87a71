# Machine 2 dies, and a new one takes its node ID.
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
> 20 enlist 4 2
> 20 boot 4
> 40 disk-fails 2
> 41 kill 1
> 42 start 1
> 50 degraded 1
> 80 end
