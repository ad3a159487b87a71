# Node 1 dies in its ballot to give up a disk, and node 2 has both disks.
> nodes 3
> 1 fence-program
> 1 slow-cluster 1 100
> 1 boot 1
> 1 boot 2
> 1 boot 3
> 4 disk-fails 2 1
> 5 degraded 1
> 5.015 kill 1
> 5.5 die 1
> 9 activate 2
> 40 end
