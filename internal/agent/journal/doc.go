// Package journal collects what an action leaves for the commands history and explain.
package journal
