# Leg 2 is outvoted in one block, and then the other legs fail.
> nodes 2
> legs 3
> 1 boot 1
> 1 boot 2
> 5 activate 1
> 5.2 activate 2
> 8 write 1 1
> 9 damage 3 1
> 10 verify 1
> 20 disk-fails 1
> 20 disk-fails 2
> 21 write 1 2
> 40 end
