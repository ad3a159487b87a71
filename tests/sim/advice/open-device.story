# A mount keeps the device from being removed.
> nodes 2
> 1 boot 1
> 1 boot 2
> 5 activate 1
> 5.2 activate 2
> 8 write 1 1
> 9 device-is-open 1
> 15 end
