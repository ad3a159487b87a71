# The accept record that ends the shared mode lands after its leader has left, and after node 3 has got the device.
> nodes 3
> 1 boot 1
> 1 boot 2
> 1 boot 3
> 5 activate 1
> 8 fail 1 1
> 10 one-writer 1 1
> 10.05 slow-superblock 1 8
> 11 kill 1
> 12 slow-superblock 2 8
> 12 activate 2
> 12.1 activate 3
> 30 start 1
> 60 end
