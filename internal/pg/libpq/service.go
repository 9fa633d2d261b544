package libpq

import (
	"fmt"
	"path/filepath"
	"strings"
)

// addService fills in missing values from the service: its section in the user's service file, or else in the
// system-wide one. See "The Connection Service File" in PostgreSQL's manual.
func (c Client) addService(values Values) error {
	name, named := values["service"]
	if !named {
		if name, named = c.variable("PGSERVICE"); !named {
			return nil
		}
	}
	own, chosen := c.variable("PGSERVICEFILE")
	if values["servicefile"] != "" {
		own, chosen = values["servicefile"], true
	}
	if own = c.absolute(own); !chosen {
		own = c.inHome(".pg_service.conf")
	}
	f, err := c.read(own)
	if err != nil {
		return err
	}
	if f.info != nil || chosen {
		if found, err := c.readSection(own, f, name, values); found || err != nil {
			return err
		}
	}
	system, f, err := c.systemServices()
	if err != nil {
		return err
	}
	if f.info != nil {
		if found, err := c.readSection(system, f, name, values); found || err != nil {
			return err
		}
	}
	return refusef("the service is not defined, expected its section in %s",
		strings.TrimPrefix(own+" or "+system, " or "))
}

// systemServices finds the system-wide service file. If there is none, the path is the first one that was tried.
func (c Client) systemServices() (string, file, error) {
	const name = "pg_service.conf"
	var dirs []string
	if dir, set := c.variable("PGSYSCONFDIR"); set {
		dirs = []string{c.absolute(dir)}
	} else {
		dirs = c.SystemDirs()
	}
	for _, dir := range dirs {
		path := filepath.Join(dir, name)
		if f, err := c.read(path); err != nil || f.info != nil {
			return path, f, err
		}
	}
	return filepath.Join(dirs[0], name), file{}, nil
}

// readSection adds the values from the first section with that name. A service file has no quoting, a space next to the
// equals sign belongs to the keyword or the value, and the first value of a repeated keyword counts.
func (c Client) readSection(path string, f file, name string, values Values) (found bool, err error) {
	if f.err != nil {
		return false, refusef("the service file cannot be read: %w", f.err)
	}
	for n, line := range strings.Split(string(f.text), "\n") {
		line = strings.Trim(line, conninfoSpace)
		switch {
		case line == "" || line[0] == '#':
		case line[0] == '[' && found:
			return true, nil
		case line[0] == '[':
			found = strings.HasPrefix(line, "["+name+"]")
		case !found:
		case strings.HasPrefix(line, "ldap"):
			return true, fmt.Errorf("%s, line %d: a service that is looked up by LDAP is not supported", path, n+1)
		default:
			keyword, value, assigned := strings.Cut(line, "=")
			if !assigned || keyword == "service" || keyword == "servicefile" || !c.knows(keyword) {
				return true, refusef("%s, line %d: expected keyword=value, with a keyword of libpq other than "+
					"service, and no blank before =", path, n+1)
			}
			values.setDefault(keyword, value)
		}
	}
	return found, nil
}
