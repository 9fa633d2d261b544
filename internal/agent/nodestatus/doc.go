// Package nodestatus shows the cluster what is wrong with this node's instance, and which version of the agent runs
// here. It owns State, the node's status attribute and the private attribute with the version.
//
// DelayPublisher and SelfTester publish further facts that other nodes cannot ask for.
package nodestatus
