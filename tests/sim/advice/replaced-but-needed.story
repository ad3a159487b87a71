# The source is replaced, and stays while node 2 is unreachable. The other legs cannot read the same block.
> nodes 3
> legs 2
> 1 boot 1
> 1 boot 2
> 1 boot 3
> 5 activate 1
> 5.2 activate 2
> 8 write 1 1
> 9 copy-pause 1
> 10 replace 1 0
> 15 copy-resume 1
> 15.107 slow-superblock 1 5
> 17 kill 2
> 22 worn-sector 2 1
> 22 worn-sector 3 1
> 32 verify 1
> 45 start 2
> 60 end
