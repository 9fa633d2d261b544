// Package peers tells what Pacemaker knows about the other nodes: their roles and attributes (View), the topology
// (TopologyReader), and which of their instances a transition stops (stops.go).
package peers
