// Package reason is the table of the agent's exit reasons.
package reason
