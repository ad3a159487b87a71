# The kernel lacks a module.
> nodes 1
> 1 boot 1
> 4 lacks-module 1
> 5 activate 1
> 20 end
