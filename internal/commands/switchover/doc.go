// Package switchover implements pgsqlms switchover, which is also a step of pgsqlms restart.
package switchover
