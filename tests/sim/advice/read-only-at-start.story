# A node starts without a disk that is write-protected.
> nodes 2
> 1 boot 1
> 1 boot 2
> 6 sees-read-only 1 2
> 7 degraded 1
> 30 end
