// Package httpserver serves this node's state to load balancers and monitoring over HTTP, with the paths and codes of
// Patroni's REST API. It changes nothing, and costs no more than a monitor of the agent: of many concurrent processes
// one probes, and the others use its result. Under systemd, the process that reads requests is not the one that probes.
//
// Pacemaker has no read-only access, unless the whole cluster uses ACLs. So the process that probes runs as root, and
// parses no HTTP. Files written by the agent could not replace it: they would be as old as a monitor's interval, and in
// maintenance mode no monitor runs.
//
// Pacemaker and PostgreSQL are asked twice a second at most. One call of cibadmin tells of the quorum, the record and a
// demotion under way; PostgreSQL is asked what a monitor asks. Under load Pacemaker's tools take seconds, and load
// balancers drop a node that answers late. So Pacemaker's last answer counts for 15 s, and PostgreSQL's for 5 s.
// Fencing makes that safe: no other node is promoted before the lost one is off, or its PostgreSQL silent.
package httpserver
