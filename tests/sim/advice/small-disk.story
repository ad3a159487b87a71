# Node 2 has not rescanned a disk of a mirror that has grown.
> nodes 2
> reserve
> 1 sees-first-size 2 1
> 1 boot 1
> 1 boot 2
> 5 activate 1
> 5.2 activate 2
> 8 write 1 0
> 10 grow-force 1
> 60 end
