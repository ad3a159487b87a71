# A deactivation has no disk on which to release the slot.
> nodes 1
> 1 boot 1
> 5 activate 1
> 8 write 1 1
> 10 disk-fails 1
> 10 disk-fails 2
> 11 deactivate 1
> 30 end
