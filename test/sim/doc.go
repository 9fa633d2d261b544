// Package sim runs the real agent in a simulated cluster, injects faults, and checks the guarantees.
// docs/dev/simulator.md describes it.
//
// NewPlan makes a Plan from a seed, Play carries it out, and Shrink removes the faults that a violation does not need.
// The models are in the packages below this one.
package sim
