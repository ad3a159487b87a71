# Node 2 is off, and only an owner can say that.
> nodes 3
> 1 fence-program
> 1 boot 1
> 1 boot 3
> 4 disk-fails 2
> 5 degraded 1
> 30 end
