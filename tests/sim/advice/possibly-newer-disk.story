# Node 2 stands still in a log reconnect, so only the source may have its writes. Node 1 then loses the source.
> nodes 3
> 1 socket-dies
> 1 boot 1
> 1 boot 2
> 1 boot 3
> 5 activate 1
> 5.2 activate 2
> 8 kill 2
> 9.5 write 2 2
> 9.8 start 2
> 11 pause 2 20
> 11.6 disk-fails 1 12
> 13.6 disk-fails 2 1
> 38 end
