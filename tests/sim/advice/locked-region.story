# Node 1 has locked a region for a resync and is slow, and node 2 writes there.
> nodes 3
> 1 boot 1
> 1 boot 2
> 1 boot 3
> 5 activate 1
> 5.2 activate 2
> 5.4 activate 3
> 8 write-and-die 3 1
> 11.262 slow-metadata 1 20
> 16.9 write 2 1
> 41 end
