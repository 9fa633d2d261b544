package main

import "pgsqlms/door"

func main() { print(door.Opens("wrong")) }
