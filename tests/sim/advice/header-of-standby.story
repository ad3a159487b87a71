# Node 3 is a standby, so it lacks the device. It restarts without disks, and its slot header is unreadable.
> nodes 3
> 1 boot 1
> 1 boot 2
> 1 boot 3
> 5 activate 1
> 5.2 activate 2
> 5.4 activate 3
> 6 slow-cluster 7 10
> 7 unmount 3
> 7 demote 3
> 9 kill 3
> 10 disk-fails 1 3
> 10 disk-fails 2
> 10 bad-metadata-block 1 66
> 11 start 3
> 12 write 1 1
> 12 write 2 2
> 60 end
