package setup

import (
	"bufio"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"

	"pgsqlms/internal/commands/setup/plan"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/conftext"
	"pgsqlms/internal/pg/conninfo"
	"pgsqlms/internal/pg/libpq"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/text/console"
	"pgsqlms/internal/text/secret"
	"pgsqlms/internal/text/shell"
)

// login is how a node connects to the others.
type login struct {
	user     string
	password string // empty if the administrator's own .pgpass has it, or none is needed
	from     string // where the password comes from, for messages
}

// ReadPassword reads the first line of a file as a password.
func ReadPassword(path string) (string, error) {
	f, err := os.Open(path) // may be a pipe
	if err != nil {
		return "", err
	}
	defer f.Close()
	lines := bufio.NewScanner(f)
	lines.Scan()
	text := lines.Text()
	switch {
	case lines.Err() != nil:
		return "", lines.Err()
	case text == "" || strings.ContainsFunc(text, func(r rune) bool { return r < ' ' || r > '~' }):
		return "", errors.New("expected a password of printable ASCII characters in its first line")
	}
	return text, nil
}

// derivedLogin returns the login whose password every node can compute from Corosync's key, so that nobody has to carry
// one from node to node. The password does not reveal the key.
//
// The key is the only secret that all nodes share already, and whoever has it can change the CIB anyway.
func (p *Planner) derivedLogin() (login, error) {
	key, err := safefile.Read(safefile.Resolve(p.Root+crm.CorosyncKey), safefile.MaxSmall)
	const shortestKey = 16
	if err == nil && len(key) < shortestKey {
		err = fmt.Errorf("%s has only %d bytes", crm.CorosyncKey, len(key))
	}
	mac := hmac.New(sha256.New, key)
	mac.Write([]byte("pgsqlms replication password of " + p.Resource))
	return login{user: query.ReplicationRole, password: hex.EncodeToString(mac.Sum(nil)),
		from: "derived from " + crm.CorosyncKey}, err
}

// storedLogin returns the login of the replication role that .pgpass has. It reports whether there is one.
func (p *Planner) storedLogin() (login, bool) {
	text, _ := p.Read(plan.Edit{Path: p.PassFile()}) // the edit of that file reports its errors
	for line := range strings.Lines(text) {
		if entry, is := p.EntryOf(query.ReplicationRole, line); is {
			return login{user: entry.User, password: entry.Password, from: "in " + p.PassFile()}, true
		}
	}
	return login{}, false
}

// EntryOf reads a line of .pgpass. It reports whether that is for a user of this instance, at whatever hosts and
// databases.
func (p *Planner) EntryOf(user, line string) (libpq.PassEntry, bool) {
	entry, is := libpq.ParsePassEntry(line)
	return entry, is && entry.User == user && (entry.Port == p.Layout.PortText() || entry.Port == "*")
}

// chooseLogin takes the given password of the replication role, or else the stored one if keep is set, or else derives
// one.
func (p *Planner) chooseLogin(given string, keep bool) {
	var err error
	switch stored, has := p.storedLogin(); {
	case given != "":
		p.login = login{user: query.ReplicationRole, password: given, from: "from --password-file"}
	case keep && has:
		p.login = stored
	default:
		p.login, err = p.derivedLogin()
	}
	if err != nil && p.Preparing == 0 { // pcs writes the key of a new cluster
		p.Checks.Fail("password", "", "none can be derived: "+console.FirstLine(err), "Corosync's key",
			"add --password-file FILE, with the same password on every node")
	}
}

// loginAt returns the settings for a connection to a node, with the encryption of an existing primary_conninfo.
func (p *Planner) loginAt(node string, like pg.Conninfo) pg.Conninfo {
	keywords := like.Shared()
	keywords["port"], keywords["user"], keywords["password"] = p.Layout.PortText(), p.login.user, p.login.password
	maps.DeleteFunc(keywords, func(_, value string) bool { return value == "" })
	return conninfo.New(keywords).ForMajor(p.Layout.Major).At(node)
}

func (p *Planner) PassFile() string { return filepath.Join(p.Layout.User.Home, ".pgpass") }

// passwordEdit returns the edit that stores the password. The lines for other instances stay in the block, and the
// role's own keep their hosts and databases.
func (p *Planner) passwordEdit() plan.Edit {
	usual := libpq.PassEntry{
		Host: "*", Port: p.Layout.PortText(), Database: "*", User: p.login.user, Password: secret.Mask,
	}
	shown, _ := usual.Line() // the change reports the error
	return plan.Edit{
		Text: "store the password of " + p.login.user, Path: p.PassFile(), Mode: 0o600,
		Shown: plan.ShowBlock(p.PassFile(), conftext.Cluster, conftext.Top, []string{shown}) +
			"# with mode 0600; by hand, choose a password, and give it to pgsqlms with --password-file from then on",
		Change: func(old string) (string, error) {
			found, err := conftext.Cluster.Find(old)
			lines, stored := found.Lines, false
			store := func(entry libpq.PassEntry) string {
				entry.Password, stored = p.login.password, true
				line, wrong := entry.Line()
				err = errors.Join(err, wrong)
				return line
			}
			for n := range lines {
				if entry, is := p.EntryOf(p.login.user, lines[n]); is {
					lines[n] = store(entry)
				}
			}
			if !stored {
				lines = append(lines, store(usual))
			}
			return found.Replace(lines, conftext.Top), err
		},
	}
}

// checkPassFile refuses a .pgpass that libpq would ignore.
func (p *Planner) checkPassFile() {
	_ = p.AsUser(func() error {
		if info, err := os.Stat(p.PassFile()); err == nil && info.Mode().Perm()&0o077 != 0 {
			p.Checks.Fail("password", "",
				fmt.Sprintf("%s has mode %04o, so libpq ignores it", p.PassFile(), info.Mode().Perm()), "0600",
				shell.As(p.Layout.User.Name, "chmod", "0600", p.PassFile()))
		}
		return nil
	})
}
