# Another program holds an internal device of a standby.
> nodes 2
> 1 boot 1
> 1 boot 2
> 5 activate 1
> 5.2 activate 2
> 7 unmount 2
> 7 demote 2
> 8 write 1 1
> 9 internal-is-held 2
> 15 end
