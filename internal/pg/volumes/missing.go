package volumes

import (
	"cmp"
	"context"
	"os"
	"slices"

	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/sys/runner"
	"pgsqlms/internal/sys/systemd"
)

// Missing returns a mount point at or above one of dirs on which fstab or a mount unit expects a file system, and
// nothing is mounted. It returns "" if there is none, or if that cannot be told: the result only explains why a
// directory is missing.
func Missing(ctx context.Context, user runner.User, dirs ...string) string {
	resolved := slices.Clone(dirs)
	_ = runner.AsUser(user, func() error { // otherwise the paths are taken as they are
		for _, dir := range dirs {
			resolved = append(resolved, safefile.Resolve(dir))
		}
		return nil
	})
	fstab, _ := os.ReadFile(cmp.Or(os.Getenv("LIBMOUNT_FSTAB"), FstabPath)) // as mount(8) finds it
	mounted, err := Mounted("/proc")
	if err != nil {
		return ""
	}
	var units []systemd.Mount
	if systemd.Booted() {
		units, _ = systemd.System.MountsOf(ctx, resolved)
	}
	return firstMissing(string(fstab), mounted, units, resolved)
}

func firstMissing(fstab string, mounted []string, units []systemd.Mount, dirs []string) string {
	for _, dir := range dirs {
		for _, point := range Unmounted(fstab, mounted, dir) {
			if IsWithin(dir, point) {
				return point
			}
		}
	}
	for _, unit := range units {
		if !unit.Mounted {
			return unit.Point
		}
	}
	return ""
}
