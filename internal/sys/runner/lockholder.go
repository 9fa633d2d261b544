package runner

import (
	"errors"
	"os"
	"strconv"
	"strings"
	"syscall"
)

// LockHolder returns the process that holds the lock of TryLock on a file; 0 if none does.
func LockHolder(path string) (pid int, err error) {
	info, err := os.Lstat(path)
	if errors.Is(err, os.ErrNotExist) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	stat, _ := info.Sys().(*syscall.Stat_t)
	locks, err := os.ReadFile("/proc/locks")
	if err != nil {
		return 0, err
	}
	// 3: FLOCK  ADVISORY  WRITE 1204 00:1a:5678 0 EOF; a waiting process has "->" before FLOCK.
	for line := range strings.Lines(string(locks)) {
		f := strings.Fields(line)
		if len(f) < 6 || f[1] != "FLOCK" || stat == nil ||
			!strings.HasSuffix(f[5], ":"+strconv.FormatUint(stat.Ino, 10)) {
			continue
		}
		if pid, err := strconv.Atoi(f[4]); err == nil && pid > 0 {
			return pid, nil
		}
	}
	return 0, nil
}
