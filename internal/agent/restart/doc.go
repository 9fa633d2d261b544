// Package restart is the agent's side of the command restart. It owns the attributes next-start and restart.
package restart
