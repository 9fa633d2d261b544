// Package pcs plans the creation of a Pacemaker cluster whose nodes are fenced by their watchdogs. Each step is a call
// of pcs, so the result is an ordinary cluster that pcs goes on managing.
package pcs
