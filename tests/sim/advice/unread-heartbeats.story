# Node 2 dies while node 1 activates, and the disks fail while node 1 checks that it has stopped.
> nodes 3
> 1 boot 1
> 1 boot 2
> 1 boot 3
> 5 activate 2
> 10 slow-metadata 1 3
> 10 activate 1
> 11 die 2
> 14 disk-fails 1
> 14 disk-fails 2
> 40 end
