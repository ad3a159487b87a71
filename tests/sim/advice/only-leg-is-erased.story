# The only leg in sync is erased.
> nodes 1
> 1 boot 1
> 5 activate 1
> 8 fail 1 1
> 12 erase-now 0
> 40 end
