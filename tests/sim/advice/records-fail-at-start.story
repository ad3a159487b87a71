# The same for an activation without a disk.
> nodes 1
> 1 boot 1
> 5 activate 1
> 8 start-after 1 2
> 12 deactivate 1
> 14 cannot-record 1
> 14 disk-fails 2
> 15 activate 1
> 40 end
