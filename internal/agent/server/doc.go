// Package server starts, stops and queries this node's PostgreSQL, each within the action's time.
package server
