// Package network knows the nodes' addresses, and finds out whether a virtual IP is free.
package network
