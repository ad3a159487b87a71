# Node 2 has lost disk 1 and stopped. Node 1 goes on with that disk alone, and is then lost with it.
> nodes 3
> 1 boot 1
> 1 boot 2
> 1 boot 3
> 5 activate 1
> 5.2 activate 2
> 10 disk-fails 1 23
> 10 disk-fails 2 1
> 10.1 write 1 1
> 30 write 1 2
> 40 die 1
> 90 end
