package libpq

import (
	"errors"
	"io/fs"
	"maps"
	"syscall"
)

// The files in a user's home directory that libpq takes for every connection with TLS, unless it is given others.
const (
	userRoots       = ".postgresql/root.crt"
	userCertificate = ".postgresql/postgresql.crt"
)

// UserFiles is a set of those files. The user may have them for other servers.
type UserFiles struct {
	Roots    bool // root.crt, without which root.crl is not read either
	Identity bool // postgresql.crt, without which postgresql.key is not read either
}

// String names the files.
func (f UserFiles) String() string {
	switch {
	case f.Roots && f.Identity:
		return "root.crt and postgresql.crt"
	case f.Roots:
		return "root.crt"
	case f.Identity:
		return "postgresql.crt"
	}
	return "none"
}

// And returns the files that are in both sets.
func (f UserFiles) And(other UserFiles) UserFiles {
	return UserFiles{Roots: f.Roots && other.Roots, Identity: f.Identity && other.Identity}
}

// noFile is a path at which nobody can create a file. libpq goes on without a root or client certificate that is
// missing (initialize_SSL in fe-secure-openssl.c).
const noFile = "/dev/null/none"

// Ignoring returns a copy with which libpq does without these files.
func (v Values) Ignoring(f UserFiles) Values {
	changed := Values{}
	maps.Copy(changed, v)
	if f.Roots {
		changed["sslrootcert"] = noFile
	}
	if f.Identity {
		changed["sslcert"] = noFile
	}
	return changed
}

// Ignored returns the files that Ignoring was given.
func (v Values) Ignored() UserFiles {
	return UserFiles{Roots: v["sslrootcert"] == noFile, Identity: v["sslcert"] == noFile}
}

// Unasked returns the files that libpq would take although the values do not ask for them.
//
// With sslmode=prefer, root.crt protects against nothing, because libpq goes on without TLS if the server is not
// trusted. With sslmode=require, it is how some administrators have the server verified.
func (v Values) Unasked() UserFiles {
	mode := v.sslMode()
	return UserFiles{
		Roots: mode == "prefer" && v["sslrootcert"]+v["sslcrl"]+v["sslcrldir"] == "",
		Identity: (mode == "prefer" || mode.required()) && v["sslcert"]+v["sslkey"]+v["sslpassword"] == "" &&
			(v["sslcertmode"] == "" || v["sslcertmode"] == "allow"),
	}
}

// UserFiles returns those of Values.Unasked that the user has.
func (c Client) UserFiles(v Values) (UserFiles, error) {
	roots, err := c.read(c.inHome(userRoots))
	if err != nil {
		return UserFiles{}, err
	}
	certificate, err := c.read(c.inHome(userCertificate))
	if err != nil {
		return UserFiles{}, err
	}
	return v.Unasked().And(UserFiles{Roots: roots.info != nil, Identity: !certificate.isMissing()}), nil
}

// isMissing reports whether there is no file, as opposed to one that the user may not see.
func (f file) isMissing() bool {
	return errors.Is(f.err, fs.ErrNotExist) || errors.Is(f.err, syscall.ENOTDIR)
}
