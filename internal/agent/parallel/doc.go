// Package parallel runs questions to the cluster side by side. Each costs a process, and clients wait for all of them.
package parallel
