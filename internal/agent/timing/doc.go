// Package timing has the timeouts that several packages share, and waits within them.
package timing
