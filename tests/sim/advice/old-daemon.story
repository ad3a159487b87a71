# The daemon of node 2 is too old, so node 1 does not activate.
> nodes 2
> 1 boot 1
> 1 boot 2
> 4 is-too-old 2
> 5 activate 1
> 20 end
