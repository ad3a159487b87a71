# The only leg in sync cannot read a block that a rebuild needs.
> nodes 2
> 1 boot 1
> 1 boot 2
> 5 activate 1
> 5.2 activate 2
> 8 write 1 1
> 9 fail 1 1
> 10 bad-sector 1 1
> 12 replace 1 1
> 40 end
