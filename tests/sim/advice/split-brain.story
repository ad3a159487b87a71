# A disk that was given up returns with writes of its own.
> nodes 2
> 1 two-node
> 1 boot 1
> 1 boot 2
> 5 activate 1
> 8 disk-fails 2 1
> 20 deactivate 1
> 22 disk-fails 1 2
> 23 die 1
> 40 degraded 2
> 60 disk-returns 1
> 61 kill 2
> 62 start 2
> 90 end
