# The same on a standby, where dd would create a file.
> nodes 2
> 1 boot 1
> 1 boot 2
> 5 activate 1
> 5.2 activate 2
> 7 unmount 1
> 7 demote 1
> 8 one-writer 2 1
> 9 write 2 1
> 10 fail 1 1
> 11 bad-sector 1 1
> 12 replace 1 1
> 40 end
