package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"pgsqlms/internal/pg/process"
	"pgsqlms/internal/pg/safefile"
)

// ErrBinary means that a program of PostgreSQL, or the directory that should hold it, is missing or cannot be executed
// by the system user.
var ErrBinary = errors.New("not usable as PostgreSQL's programs")

// Arguments of faccessat(2) that package syscall does not define: X_OK, AT_EACCESS and AT_FDCWD.
const (
	accessExecute   = 0x1
	accessEffective = 0x200
	currentDir      = -0x64
)

// serverProgram returns the path of the server executable: postgres, or else the first of its alternative names that
// exists.
func (c Config) serverProgram() string {
	for _, name := range process.ServerPrograms {
		path := filepath.Join(c.BinDir, name)
		if _, err := os.Stat(path); err == nil {
			return path
		}
	}
	return filepath.Join(c.BinDir, process.ServerPrograms[0])
}

// CheckBinaries checks that BinDir holds postgres, pg_ctl and pg_controldata
// and that the system user may execute them. It starts none of them. Its
// errors wrap ErrBinary and name the first that is wrong.
func (d *Dir) CheckBinaries() error {
	return d.AsUser(func() error {
		info, err := os.Stat(d.cfg.BinDir)
		if err != nil || !info.IsDir() {
			return fmt.Errorf("%w: %s is not a directory %s can reach", ErrBinary, d.cfg.BinDir, d.cfg.User.Name)
		}
		for _, name := range []string{"postgres", "pg_ctl", "pg_controldata"} {
			if err := CheckExecutable(d.cfg.Program(name)); err != nil {
				return err
			}
		}
		return d.checkServerName()
	})
}

// checkServerName rejects a server executable whose processes would not be recognized by name: it could be started but
// never stopped.
func (d *Dir) checkServerName() error {
	path := d.cfg.serverProgram()
	if program := safefile.Resolve(path); !process.IsServerProgram(program) {
		return fmt.Errorf("%w: %s leads to %s, expected a program called %s", ErrBinary, path, program,
			strings.Join(process.ServerPrograms, ", "))
	}
	return nil
}

func CheckExecutable(path string) error {
	info, err := os.Stat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%w: %s does not exist", ErrBinary, path)
	}
	if err != nil {
		return fmt.Errorf("%w: %w", ErrBinary, err)
	}
	if !info.Mode().IsRegular() {
		return fmt.Errorf("%w: %s is %s, expected a program", ErrBinary, path, safefile.Kind(info.Mode()))
	}
	if err := syscall.Faccessat(currentDir, path, accessExecute, accessEffective); err != nil {
		return fmt.Errorf("%w: %s cannot be executed: %w", ErrBinary, path, err)
	}
	return nil
}
