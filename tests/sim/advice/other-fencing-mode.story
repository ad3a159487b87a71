# Node 2 has died with the mirror active, and node 1 boots with another fencing mode.
> nodes 3
> 1 boot 2
> 1 boot 3
> 5 activate 2
> 8 write 2 1
> 9 slow-cluster 1 100
> 10 die 2
> 10 die 3
> 11 fence-program
> 12 boot 1
> 12 boot 3
> 18 activate 1
> 50 end
