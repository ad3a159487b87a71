# A disk is write-protected, first for a restarted daemon and then in a ballot.
> nodes 2
> 1 boot 1
> 1 boot 2
> 5 activate 1
> 5.2 activate 2
> 8 kill 1
> 8 sees-read-only 1 2
> 9 pause 2 15
> 9 start 1
> 40 end
