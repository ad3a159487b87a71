# A node sees a clone in place of a failed leg. `re-add` is for a disk that is good again, so the owner corrects that mapping first.
> nodes 2
> 1 boot 1
> 1 boot 2
> 5 activate 1
> 8 clone-leg 0
> 9 activate 2
> 9.3 fail 1 0
> 9.31 activate 2
> 20 end
