# A leg is out, and the node has no quorum.
> nodes 3
> 1 boot 1
> 1 boot 2
> 1 boot 3
> 5 activate 1
> 8 fail 1 1
> 10 die 2
> 10 die 3
> 30 end
