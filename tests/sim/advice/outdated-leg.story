# Leg 1 has missed a write, and is all that a restarted daemon finds. The advice must warn, and name --force.
> nodes 2
> 1 boot 1
> 1 boot 2
> 5 activate 1
> 5.2 activate 2
> 8 disk-fails 2
> 9 write 1 1
> 15 deactivate 2
> 16 kill 1
> 17 disk-returns 2
> 17 disk-fails 1
> 18 start 1
> 19 activate 2
> 60 end
