package libpq

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"syscall"
)

// Client describes the process for which a connection string is read: everything that libpq would take from its
// environment.
type Client struct {
	Version int      // the major version of its libpq
	User    string   // its Unix user's name, which is the default role
	Home    string   // that user's directory
	Dir     string   // where relative paths begin
	Environ []string // libpq's variables are taken from here

	// SystemDirs returns the directories that may hold the system-wide service file. The first that has one counts.
	SystemDirs func() []string

	// As runs do as the client's user. It returns an error of its own if it stops waiting.
	As func(do func() error) error
}

// UsualSystemDirs returns libpq's configuration directory in the packages of Debian, PGDG's RPMs and Red Hat, and in a
// build from source.
func UsualSystemDirs() []string {
	return []string{"/etc/postgresql-common", "/etc/sysconfig/pgsql", "/etc", "/usr/local/pgsql/etc"}
}

// ErrRefused means that libpq would not connect with these settings. Other errors leave that open.
var ErrRefused = errors.New("libpq refuses it")

// refusal marks an error as ErrRefused and keeps its message.
type refusal struct{ error }

func (e refusal) Is(target error) bool { return target == ErrRefused }
func (e refusal) Unwrap() error        { return e.error }

func refusef(format string, args ...any) error { return refusal{fmt.Errorf(format, args...)} }

// Complete fills in missing values from the service file and then from the environment, makes paths absolute, and
// validates the result. With an error, the result holds what was found so far.
func (c Client) Complete(given Values) (Values, error) {
	values := Values{}
	maps.Copy(values, given)
	unknown := c.checkKeywords(values)
	if err := c.addService(values); err != nil || unknown != nil {
		return values, cmp.Or(unknown, err)
	}
	for name, k := range keywords {
		if value, set := c.variable(k.variable); set && k.knownIn(c.Version) {
			values.setDefault(name, value)
		}
	}
	if required, _ := c.variable("PGREQUIRESSL"); strings.HasPrefix(required, "1") {
		values.setDefault("sslmode", "require")
	}
	if values["sslrootcert"] == systemRoots {
		values.setDefault("sslmode", "verify-full")
	}
	values = values.WithPaths(c.absolute)
	return values, c.checkValues(values)
}

func (v Values) setDefault(name, value string) {
	if _, set := v[name]; !set {
		v[name] = value
	}
}

// WithPaths returns a copy in which each path of a file is replaced.
func (v Values) WithPaths(replace func(path string) string) Values {
	changed := maps.Clone(v)
	for _, name := range []string{
		"passfile", "sslcert", "sslkey", "sslrootcert", "sslcrl", "sslcrldir", "sslkeylogfile",
	} {
		if path := v[name]; path != "" && (name != "sslrootcert" || path != systemRoots) {
			changed[name] = replace(path)
		}
	}
	return changed
}

// absolute makes a path absolute without cleaning it: after a symbolic link, .. does not mean the lexical parent.
func (c Client) absolute(path string) string {
	if filepath.IsAbs(path) {
		return path
	}
	return strings.TrimSuffix(c.Dir, "/") + "/" + path
}

func (c Client) variable(name string) (value string, set bool) {
	for _, entry := range c.Environ {
		if value, set = strings.CutPrefix(entry, name+"="); set && name != "" {
			return value, true
		}
	}
	return "", false
}

// inHome returns a path in the user's home directory; empty if the user has none.
func (c Client) inHome(name string) string {
	if c.Home == "" {
		return ""
	}
	return filepath.Join(c.absolute(c.Home), name)
}

// maxFile limits the size of a file. The largest are certificate bundles and revocation lists.
const maxFile = 16 << 20

// file is what was found at a path.
type file struct {
	text []byte
	info fs.FileInfo // nil if the user sees nothing there
	err  error       // why there is no text
}

// read reads a file as the client's user. It follows links, as libpq does, and does not block on a FIFO. An error of
// its own means that the attempt could not be made.
func (c Client) read(path string) (file, error) {
	var found file
	if err := c.As(func() error { found = readPlain(path); return nil }); err != nil {
		return file{}, fmt.Errorf("reading %s: %w", path, err)
	}
	return found, nil
}

func readPlain(path string) file {
	info, err := os.Stat(path)
	if err != nil {
		return file{err: err}
	}
	if !info.Mode().IsRegular() {
		return file{info: info, err: fmt.Errorf("%s is not a regular file", path)}
	}
	f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return file{info: info, err: err}
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, maxFile))
	return file{text: text, info: info, err: err}
}
