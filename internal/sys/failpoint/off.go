//go:build !failpoint

package failpoint

// Hit does nothing.
func Hit(string) {}

// Names returns no steps.
func Names() []string { return nil }
