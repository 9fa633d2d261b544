// Package excerpt shortens input that is quoted in an error, since it may have any length.
package excerpt

// Of returns the first 64 bytes of s, and "..." if there are more.
func Of(s string) string {
	const most = 64
	if len(s) <= most {
		return s
	}
	return s[:most] + "..."
}
