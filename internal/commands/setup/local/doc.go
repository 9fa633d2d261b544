// Package local knows where the distributions put PostgreSQL's programs, instances and services on this machine.
package local
