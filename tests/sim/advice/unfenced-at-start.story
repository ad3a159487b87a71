# Node 2 is cut off and still writes, while node 1 starts without a disk.
> nodes 3 spares 1
> 1 boot 1
> 1 boot 2
> 1 boot 3
> 5 activate 2
> 8 cut-off 2
> 13 degraded 1
> 14.02 disk-fails 2 2
> 19.02 disk-fails 1 13
> 44 end
