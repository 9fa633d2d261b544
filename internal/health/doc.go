// Package health serves this node's state to load balancers and monitoring over HTTP, with the paths and codes of Patroni's
// REST API. It changes nothing, and costs no more than a monitor of the agent: of many concurrent processes one probes, and
// the others use its result. Under systemd, the process that reads requests is not the one that probes.
package health
