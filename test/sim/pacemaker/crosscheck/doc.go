// Package crosscheck compares the model of Pacemaker's scheduler with the real one. It samples the scheduler's inputs
// from simulated runs, writes each as a CIB, and has crm_simulate and crm_mon read it in the lab's tree. No cluster
// runs.
//
//	go test -tags lab ./test/sim/pacemaker/crosscheck [-samples 5000] [-seed 1000] [-keep DIR]
//
// The two must agree on the actions, their nodes and instances, their notification lists, their order, and which of
// them survive an abort; and on what crm_mon shows. No difference is tolerated.
package crosscheck
