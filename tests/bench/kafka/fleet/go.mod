module fleet

go 1.23
