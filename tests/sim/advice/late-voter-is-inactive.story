# Node 2 has rebooted with its slot in use.
> nodes 3
> 1 boot 1
> 1 boot 2
> 1 boot 3
> 5 activate 1
> 5.2 activate 2
> 8 kill 2
> 8 disk-fails 1 2
> 8 disk-fails 2
> 9 start 2
> 10 write 1 1
> 40 end
