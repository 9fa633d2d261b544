// Package parallel runs queries to the cluster concurrently. Each costs a process, and clients wait for all of them.
package parallel
