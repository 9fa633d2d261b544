// Package failover is the command that ends an election's wait, once, at the risk of acknowledged commits.
package failover
