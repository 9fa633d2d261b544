package volumes

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"pgsqlms/internal/pg/safefile"
)

// FstabPath lists the file systems mounted at boot; see fstab(5).
const FstabPath = "/etc/fstab"

// Mounted returns the mount points that this process sees, without links; see proc_pid_mountinfo(5). proc is /proc,
// except in tests.
func Mounted(proc string) ([]string, error) {
	text, err := os.ReadFile(filepath.Join(proc, "self", "mountinfo"))
	if err != nil {
		return nil, err
	}
	return columns(string(text), 4), nil
}

// columns returns the n-th column of each line that has so many, with escapes such as \040 decoded.
func columns(text string, n int) (found []string) {
	for line := range strings.Lines(text) {
		fields := strings.Fields(line)
		if n < len(fields) && !strings.HasPrefix(fields[0], "#") {
			found = append(found, unescapeOctal(fields[n]))
		}
	}
	return found
}

// unescapeOctal decodes the three-digit octal escapes that the kernel and fstab use for spaces and backslashes.
func unescapeOctal(s string) string {
	var b strings.Builder
	for n := 0; n < len(s); n++ {
		if s[n] == '\\' && n+3 < len(s) && s[n+1] >= '0' && s[n+1] <= '3' && isOctal(s[n+2]) && isOctal(s[n+3]) {
			b.WriteByte((s[n+1]-'0')<<6 | (s[n+2]-'0')<<3 | (s[n+3] - '0'))
			n += 3
			continue
		}
		b.WriteByte(s[n])
	}
	return b.String()
}

func isOctal(c byte) bool { return c >= '0' && c <= '7' }

// IsWithin reports whether path is dir or below it. Both must be free of symbolic links.
func IsWithin(path, dir string) bool { return path == dir || IsBelow(path, dir) }

// IsBelow is IsWithin without dir itself.
func IsBelow(path, dir string) bool {
	return strings.HasPrefix(path, strings.TrimSuffix(filepath.Clean(dir), "/")+"/")
}

// Unmounted returns the mount points in fstab that are at, above or below dir and have nothing mounted.
func Unmounted(fstab string, mounted []string, dir string) (found []string) {
	for _, point := range columns(fstab, 1) {
		if !filepath.IsAbs(point) || filepath.Clean(point) == "/" {
			continue // "none" or "swap"; the root is always mounted
		}
		point = safefile.Resolve(point)
		if (IsWithin(dir, point) || IsWithin(point, dir)) && !slices.Contains(mounted, point) {
			found = append(found, point)
		}
	}
	return found
}
