# The key of node 1 is not registered on disk 2.
> nodes 2
> 1 boot 1
> 1 boot 2
> 5 activate 1
> 5.2 activate 2
> 8 write 1 1
> 9 lacks-key 1 2
> 10 write 1 2
> 30 end
