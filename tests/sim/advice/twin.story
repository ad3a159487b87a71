# Another cluster takes over the mirror under the same node ID, while the daemon here stands still.
> nodes 1 spares 1
> 1 boot 1
> 1 enlist-elsewhere 2 1
> 1 boot 2
> 5 activate 1
> 8 pause 1 15
> 10 activate 2
> 16 confirm-dead 2 1
> 17 activate 2
> 42 end
