package cli

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"
)

// CheckNewFile returns why the file that a flag names cannot be created. No command replaces a file.
func CheckNewFile(flag, path string) error {
	if path == "" || path == "-" || strings.HasSuffix(path, "/") {
		return fmt.Errorf("%s: found %q, expected the name of a new file", flag, path)
	}
	_, err := os.Lstat(path)
	if errors.Is(err, fs.ErrNotExist) {
		err = unix.Access(filepath.Dir(path), unix.W_OK)
	} else {
		err = cmp.Or(errors.Unwrap(err), fs.ErrExist)
	}
	if err != nil {
		return fmt.Errorf("cannot create %q (%w), expected %s with a new name in a writable directory", path, err, flag)
	}
	return nil
}
