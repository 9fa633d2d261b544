// Package pacemaker is the agent's one way to call Pacemaker. It decides how long a call may take (client.go), and
// which writes to the CIB need a quorum (quorum.go).
package pacemaker
