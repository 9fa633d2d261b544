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

// Client is the process for which a connection string is read: what libpq would take from its surroundings.
type Client struct {
	Version int      // the major version of its libpq
	User    string   // its Unix user's name, which is the default role
	Home    string   // that user's directory
	Dir     string   // where relative paths begin
	Environ []string // libpq's variables are taken from here

	// SystemDirs names where the service file of all users may be. The first directory that has one counts.
	SystemDirs func() []string

	// As does something as the client's user. If it gives up waiting, it has an error of its own.
	As func(do func() error) error
}

// UsualSystemDirs are libpq's directory for configuration in the packages of Debian, of the PGDG for RPM, of Red Hat, and
// where PostgreSQL was built from its source.
func UsualSystemDirs() []string {
	return []string{"/etc/postgresql-common", "/etc/sysconfig/pgsql", "/etc", "/usr/local/pgsql/etc"}
}

// ErrRefused means that libpq makes no connection with these settings. Other errors leave that open.
var ErrRefused = errors.New("libpq refuses it")

// refusal marks an error as ErrRefused, and leaves it its words.
type refusal struct{ error }

func (e refusal) Is(target error) bool { return target == ErrRefused }
func (e refusal) Unwrap() error        { return e.error }

func refusef(format string, args ...any) error { return refusal{fmt.Errorf(format, args...)} }

// Complete adds to the values of a string what they leave to a service, and then to the environment. It makes paths absolute,
// and checks it all. With an error the result has what was found until then.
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
	for _, name := range []string{"passfile", "sslcert", "sslkey", "sslrootcert", "sslcrl", "sslcrldir", "sslkeylogfile"} {
		if path := v[name]; path != "" && (name != "sslrootcert" || path != systemRoots) {
			changed[name] = replace(path)
		}
	}
	return changed
}

// absolute does not clean the path: after a link, .. leads elsewhere than it seems to.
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

// inHome returns the path of one of the user's files; empty for a user without a directory.
func (c Client) inHome(name string) string {
	if c.Home == "" {
		return ""
	}
	return filepath.Join(c.absolute(c.Home), name)
}

// maxFile is more than the largest of the files, a bundle of certificates or a list of revoked ones.
const maxFile = 16 << 20

// file is what was found at a path.
type file struct {
	text []byte
	info fs.FileInfo // nil if the user sees nothing there
	err  error       // why there is no text
}

// read follows links, as libpq does, and waits for no pipe. Its own error says that the file could not be looked for.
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
