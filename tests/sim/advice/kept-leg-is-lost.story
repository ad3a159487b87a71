# The leg that was to stay is lost in a ballot.
> nodes 3
> 1 boot 1
> 1 boot 2
> 1 boot 3
> 5 activate 1
> 5.2 activate 2
> 8 write 1 1
> 9 pause 2 3
> 9.1 fail 1 1
> 10 disk-fails 1
> 40 die 3
> 40 die 2
> 60 end
