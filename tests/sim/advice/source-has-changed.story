# Leg 0 fails, leg 2 joins and becomes the only source, so leg 0 needs a full rebuild.
> nodes 1
> legs 3
> 1 boot 1
> 5 activate 1
> 8 fail 1 2
> 9 fail 1 0
> 10 re-add 1 2
> 20 fail 1 1
> 30 end
