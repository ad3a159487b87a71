# A leg fails while its replacement is rebuilt, and a dead node delays its removal.
> nodes 3
> legs 2
> 1 boot 1
> 1 boot 2
> 1 boot 3
> 5 activate 1
> 5.2 activate 2
> 5.4 activate 3
> 8 copy-pause 1
> 9 replace 1 1
> 15 disk-fails 2
> 15.1 write 1 1
> 15.1 slow-superblock 1 3
> 30 end
