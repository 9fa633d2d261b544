package setup

import (
	"bufio"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"os"
	"path/filepath"
	"strings"

	"pgsqlms/internal/console"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/conftext"
	"pgsqlms/internal/pg/conninfo"
	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/secret"
	"pgsqlms/internal/shell"
)

// login is how a node connects to the others.
type login struct {
	user     string
	password string // empty if the administrator's own .pgpass has it, or none is needed
	from     string // where the password comes from, for messages
}

// authKey is the secret that all nodes of a Corosync cluster share, and only root can read.
const authKey = "/etc/corosync/authkey"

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

// derivedLogin returns the login whose password every node can compute from Corosync's key, so that nobody has to carry one
// from node to node. The password does not reveal the key.
func (p *planner) derivedLogin() (login, error) {
	key, err := safefile.Read(safefile.Resolve(p.Root+authKey), safefile.MaxSmall)
	const shortestKey = 16
	if err == nil && len(key) < shortestKey {
		err = fmt.Errorf("%s has only %d bytes", authKey, len(key))
	}
	mac := hmac.New(sha256.New, key)
	mac.Write([]byte("pgsqlms replication password of " + p.Resource))
	return login{user: pg.ReplicationRole, password: hex.EncodeToString(mac.Sum(nil)), from: "derived from " + authKey}, err
}

// storedLogin returns the login that an earlier run has written to .pgpass. It reports whether there is one.
func (p *planner) storedLogin() (login, bool) {
	text, _ := p.read(edit{path: p.passFile()}) // the edit of that file reports its errors
	found, _ := conftext.Cluster.Find(text)
	for _, line := range found.Lines {
		if password, ours := strings.CutPrefix(line, p.passPrefix(pg.ReplicationRole)); ours {
			password = strings.NewReplacer(`\\`, `\`, `\:`, ":").Replace(password)
			return login{user: pg.ReplicationRole, password: password, from: "in " + p.passFile()}, true
		}
	}
	return login{}, false
}

// chooseLogin takes the given password of the replication role, or else the stored one if keep is set, or else derives one.
func (p *planner) chooseLogin(given string, keep bool) {
	var err error
	switch stored, has := p.storedLogin(); {
	case given != "":
		p.login = login{user: pg.ReplicationRole, password: given, from: "from --password-file"}
	case keep && has:
		p.login = stored
	default:
		p.login, err = p.derivedLogin()
	}
	if err != nil {
		p.refuse("password", "none can be derived: "+console.FirstLine(err), "Corosync's key", "add --password-file FILE, with the same password on every node")
	}
}

// loginAt returns the settings for a connection to a node, with the encryption of an existing primary_conninfo.
func (p *planner) loginAt(node string, like pg.Conninfo) pg.Conninfo {
	keywords := map[string]string{"port": p.layout.port(), "user": p.login.user, "password": p.login.password}
	for _, keyword := range keptKeywords {
		keywords[keyword] = like.Value(keyword)
	}
	maps.DeleteFunc(keywords, func(_, value string) bool { return value == "" })
	return conninfo.New(keywords).At(node)
}

func (p *planner) passFile() string { return filepath.Join(p.layout.User.Home, ".pgpass") }

func (p *planner) passPrefix(user string) string {
	return "*:" + p.layout.port() + ":*:" + escapeField(user) + ":"
}

func escapeField(text string) string { return strings.NewReplacer(`\`, `\\`, ":", `\:`).Replace(text) }

// passwordEdit returns the edit that stores the password. The lines for other instances stay in the block.
func (p *planner) passwordEdit() edit {
	path, prefix := p.passFile(), p.passPrefix(p.login.user)
	return edit{
		text: "store the password of " + p.login.user, path: path, mode: 0o600,
		shown: showBlock(path+", with mode 0600", conftext.Cluster, conftext.Top, []string{prefix + secret.Mask}) +
			"# by hand, choose a password, and give it to pgsqlms with --password-file from then on",
		change: func(old string) (string, error) {
			found, err := conftext.Cluster.Find(old)
			return found.Replace(replacePrefixed(found.Lines, prefix, prefix+escapeField(p.login.password)), conftext.Top), err
		},
	}
}

// replacePrefixed returns lines with line in the place of the first that has the prefix, or at their end.
func replacePrefixed(lines []string, prefix, line string) []string {
	for n := range lines {
		if strings.HasPrefix(lines[n], prefix) {
			lines[n] = line
			return lines
		}
	}
	return append(lines, line)
}

// checkPassFile refuses a .pgpass that libpq would ignore.
func (p *planner) checkPassFile() {
	_ = p.asUser(func() error {
		if info, err := os.Stat(p.passFile()); err == nil && info.Mode().Perm()&0o077 != 0 {
			p.refuse("password", fmt.Sprintf("%s has mode %04o, so libpq ignores it", p.passFile(), info.Mode().Perm()), "0600",
				shell.As(p.layout.User.Name, "chmod", "0600", p.passFile()))
		}
		return nil
	})
}

// accessEdits returns the edits of pg_hba.conf. The rules are the same on every node. The first one keeps a standby from
// replicating from itself while it has the virtual IP.
func (p *planner) accessEdits(clients []netip.Prefix) []edit {
	rule := func(database, user, address, method string) string {
		return fmt.Sprintf("host  %-11s  %-18s  %-8s  %s", database, user, address, method)
	}
	const scram = "scram-sha-256"
	lines := []string{rule("replication", pg.ReplicationRole, "samehost", "reject")}
	for _, address := range p.network.nodeAddresses() {
		lines = append(lines, rule("replication", pg.ReplicationRole, address, scram), rule("postgres", pg.ReplicationRole, address, scram))
	}
	edits := []edit{blockEdit("let the other nodes replicate", p.layout.HBAFile, conftext.Cluster, conftext.Top, lines)}
	if len(clients) == 0 {
		return edits
	}
	lines = nil
	for _, network := range clients {
		lines = append(lines, rule("all", "all", network.String(), scram))
	}
	return append(edits, blockEdit("let clients log in with a password", p.layout.HBAFile, conftext.Clients, conftext.Bottom, lines))
}
