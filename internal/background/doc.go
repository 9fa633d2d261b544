// Package background names the processes that outlive an action, and starts them. Their table is in package agent.
package background
