# Machine 2 has died and a new one has its node ID, while node 1 starts without a disk.
> nodes 3 spares 1
> 1 fence-program
> 1 slow-cluster 1 100
> 1 boot 1
> 1 boot 2
> 1 boot 3
> 5 activate 2
> 8 die 2
> 9.5 enlist 4 2
> 9.5 boot 4
> 16 degraded 1
> 16.01 disk-fails 2 1
> 41 end
