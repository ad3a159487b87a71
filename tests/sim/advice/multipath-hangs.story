# A multipath map queues its I/O.
> nodes 2
> 1 has-multipath 1
> 1 has-multipath 2
> 1 boot 1
> 1 boot 2
> 5 activate 1
> 5.2 activate 2
> 8 write 1 1
> 9 disk-hangs 2 12
> 10 write 1 2
> 30 end
