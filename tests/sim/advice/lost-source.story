# The source is lost in the rebuild that follows failed log requests.
> nodes 1
> 1 boot 1
> 5 activate 1
> 8 write 1 1
> 9 copy-pause 1
> 10 requests-fail 1
> 15 disk-fails 1
> 16 write 1 2
> 40 end
