# With --start-after, a leg is failed only after a node has stored that, and none can.
> nodes 2
> 1 boot 1
> 1 boot 2
> 5 activate 1
> 5.2 activate 2
> 8 start-after 1 2
> 12 cannot-record 1
> 12 cannot-record 2
> 13 disk-fails 2
> 14 write 1 1
> 40 end
