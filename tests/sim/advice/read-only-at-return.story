# A node has stopped for lack of a disk, which returns write-protected.
> nodes 2
> 1 boot 1
> 1 boot 2
> 5 activate 1
> 5.2 activate 2
> 8 fail 1 1
> 10 disk-fails 1 2
> 11 write 2 1
> 20 sees-read-only 2 1
> 20 disk-returns 1
> 60 end
