package rejoin

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"pgsqlms/internal/pg/safefile"
)

// A directory that contains a mount point can be renamed, and the mount moves with it. The pg_wal volume would then be in the
// old data, or be emptied with them, and at the next boot would hide the new pg_wal. So a rejoin refuses such a directory.

// ErrMountsUnknown means that the mount points could not be read.
var ErrMountsUnknown = errors.New("it cannot be told what is mounted")

// ErrMounted means that something is mounted in a directory that was to be moved or removed.
var ErrMounted = errors.New("a file system is mounted there")

// fstabPath lists the file systems mounted at boot; see fstab(5).
const fstabPath = "/etc/fstab"

// mounts returns the mount points that this process sees, without links.
func (d *DataDir) mounts() ([]string, error) {
	text, err := os.ReadFile(filepath.Join(d.proc, "self", "mountinfo"))
	if err != nil {
		return nil, fmt.Errorf("%w: %s", ErrMountsUnknown, err.Error())
	}
	return parseMounts(string(text)), nil
}

// parseMounts parses mountinfo, see proc_pid_mountinfo(5).
func parseMounts(text string) []string { return columns(text, 4) }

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

// isWithin reports whether path is dir or below it. Both must be free of symbolic links.
func isWithin(path, dir string) bool {
	return path == dir || strings.HasPrefix(path, strings.TrimSuffix(dir, "/")+"/")
}

// within returns the paths that lie in a directory, or are that directory.
func within(paths []string, dir string) (found []string) {
	for _, path := range paths {
		if isWithin(path, dir) && !slices.Contains(found, path) {
			found = append(found, path)
		}
	}
	return found
}

// unmounted returns the mount points in fstab that are at, above or below dir and have nothing mounted.
func unmounted(fstab string, mounted []string, dir string) (found []string) {
	for _, point := range columns(fstab, 1) {
		if !filepath.IsAbs(point) || filepath.Clean(point) == "/" {
			continue // "none" or "swap"; the root is always mounted
		}
		point = safefile.Resolve(filepath.Clean(point))
		if (isWithin(dir, point) || isWithin(point, dir)) && !slices.Contains(mounted, point) {
			found = append(found, point)
		}
	}
	return found
}

// readFstab returns the text of /etc/fstab; empty if there is none.
func readFstab() (string, error) {
	text, err := os.ReadFile(fstabPath)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", fmt.Errorf("%w: %s", ErrMountsUnknown, err.Error())
	}
	return string(text), nil
}

// checkNotMounted returns an error if something is mounted in the data directory or the work directory. It guards every move
// and removal. Its errors wrap ErrMounted or ErrMountsUnknown.
func (r *Rejoin) checkNotMounted() error {
	mounted, err := r.data.mounts()
	if err != nil {
		return err
	}
	for _, dir := range []string{r.dir, r.work} {
		if found := within(mounted, dir); len(found) > 0 {
			return fmt.Errorf("%w: %s, expected nothing of that kind in %s: nothing was moved or removed", ErrMounted, strings.Join(found, ", "), dir)
		}
	}
	return nil
}
