# Node 2 has lost both disks, and its slot header becomes unreadable.
> nodes 3
> 1 boot 1
> 1 boot 2
> 1 boot 3
> 5 activate 1
> 5.2 activate 2
> 5.4 activate 3
> 11 disk-fails 2 12
> 11 disk-fails 1 2
> 13 bad-metadata-block 1 65
> 38 end
