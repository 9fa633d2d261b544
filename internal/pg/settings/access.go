package settings

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/conftext"
	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/sys/runner"
)

// Access is the name under which a List has the rules of pg_hba.conf for all nodes. No setting may have its prefix.
//
// The rules are one word of the parameter settings, so Pacemaker needs no new meta-data.
const Access = notePrefix + "hba"

// Described returns names for a message.
func Described(names ...string) string {
	return strings.Replace(strings.Join(names, ", "), Access, "pg_hba.conf", 1)
}

// AccessRules returns those rules, in their order.
func (l List) AccessRules() ([]string, error) {
	return ParseRules(strings.FieldsFunc(l[Access], func(r rune) bool { return r == ';' }))
}

// ParseRules returns rules as they are stored. Its errors quote none.
func ParseRules(texts []string) ([]string, error) {
	rules := []string{}
	for n, text := range texts {
		rule, err := conftext.ManagedRule(text)
		if err != nil {
			return nil, fmt.Errorf("rule %d: %w", n+1, err)
		}
		rules = append(rules, rule)
	}
	return rules, nil
}

// WithAccessRules returns a copy of the list with other rules.
func (l List) WithAccessRules(rules []string) List {
	if len(rules) == 0 {
		return l.With(nil, Access)
	}
	return l.With(List{Access: strings.Join(rules, "; ")})
}

// asNoted returns the list with digests in place of the rules and the hidden values.
func (l List) asNoted() List {
	noted := l.withDigests()
	if rules, set := l[Access]; set {
		noted[Access] = digest(rules)
	}
	return noted
}

// withAccessOf returns a copy of the list that has what other has under the name Access.
func (l List) withAccessOf(other List) List {
	if value, set := other[Access]; set {
		return l.With(List{Access: value})
	}
	return l.With(nil, Access)
}

// Nodes returns the names of the cluster's nodes. It is called only if pg_hba.conf has to change.
type Nodes func() ([]string, error)

// ApplyAccess makes the managed block of pg_hba.conf have the wanted rules, or notes why not. Like Apply, it needs no
// running server, and reloads none.
func ApplyAccess(ctx context.Context, c pg.Config, wanted List, nodes Nodes) (change Change, err error) {
	note := func(edit func(*Notes)) error {
		file, err := readAutoConf(c)
		notes := file.notes()
		if edit(&notes); err != nil || maps.Equal(notes.list(), file.notes().list()) {
			return err
		}
		change.Written = true
		return replaceAutoConf(ctx, c, file, file.withNotes(notes))
	}
	// A note precedes the block, so that no crash leaves rules behind which the agent does not know of.
	err = editAccess(ctx, c, wanted, nodes, inDataDir, func() error {
		change.Changed = []string{Access}
		return note(func(n *Notes) { n.Applied = n.Applied.With(List{Access: "changing"}) })
	})
	switch {
	case err == nil:
		err = note(func(n *Notes) {
			n.Applied, n.refused = n.Applied.withAccessOf(wanted.asNoted()), n.refused.With(nil, Access)
		})
	case ctx.Err() != nil:
		change.Changed = nil
	default:
		if lockout := checkUnchanged(ctx, c, nodes); lockout != nil {
			change.LocksOut, err = true, lockout
		}
		why := rejected([]string{err.Error()}).Error()
		change.Changed, change.Refused = nil, List{Access: why}
		err = note(func(n *Notes) { n.refused = n.refused.With(List{Access: refusal(wanted, Access, why)}) })
	}
	return change, err
}

// checkUnchanged returns an error unless the present pg_hba.conf is known to admit the agent and the standbys.
func checkUnchanged(ctx context.Context, c pg.Config, nodes Nodes) error {
	path, err := pg.New(c).Setting(ctx, "hba_file")
	if err != nil {
		return err
	}
	return accessEdit{Config: c, disk: safefile.Disk{User: c.User}, path: path}.checkLogins(ctx, nodes, path)
}

// ValidateAccess returns why ApplyAccess would not apply the wanted rules on this node. It changes nothing.
func ValidateAccess(ctx context.Context, c pg.Config, wanted List, nodes Nodes) error {
	passed := errors.New("passed")
	if err := editAccess(ctx, c, wanted, nodes, inTempDir, func() error { return passed }); !errors.Is(err, passed) {
		return err
	}
	return nil
}

// editAccess replaces pg_hba.conf if its block differs and the new text passes all checks. An error of last, which is
// called just before that, leaves the file as it is.
func editAccess(ctx context.Context, c pg.Config, wanted List, nodes Nodes, place trialPlace, last func() error) error {
	rules, err := wanted.AccessRules()
	if err != nil {
		return err
	}
	e, err := readAccess(ctx, c, "")
	if err != nil {
		return err
	}
	e.rules = rules
	if e.after, err = conftext.WithManagedRules(e.before, rules); err != nil || e.after == e.before {
		return err
	}
	if err := e.check(ctx, nodes, place); err != nil {
		return err
	}
	if err := last(); err != nil {
		return err
	}
	return e.replace(ctx)
}

// accessEdit is a change of an instance's pg_hba.conf.
type accessEdit struct {
	pg.Config
	disk                safefile.Disk
	rules               []string // of the block, afterwards
	path, before, after string
}

// readAccess begins an edit of the instance's pg_hba.conf. Without a path, it starts postgres to find the file.
func readAccess(ctx context.Context, c pg.Config, path string) (e accessEdit, err error) {
	e = accessEdit{Config: c, disk: safefile.Disk{User: c.User}, path: path}
	if path == "" {
		e.path, err = pg.New(c).Setting(ctx, "hba_file")
	}
	if err == nil {
		e.before, err = e.disk.Read(e.path)
	}
	return e, err
}

// check tries the new text.
func (e accessEdit) check(ctx context.Context, nodes Nodes, place trialPlace) error {
	err := runner.AsUser(e.User, func() error {
		// a rename would also replace a protected file
		f, err := safefile.Open(safefile.Resolve(e.path), os.O_WRONLY, 0)
		if err != nil {
			return err
		}
		return f.Close()
	})
	if err != nil {
		return fmt.Errorf("%s cannot write pg_hba.conf: %w", e.User.Name, err)
	}
	return e.withCandidate(func(candidate string) error {
		if err := e.parse(ctx, place, candidate); err != nil {
			return err
		}
		return e.checkLogins(ctx, nodes, candidate)
	})
}

// withCandidate calls use with a file that has the new text. That file is beside pg_hba.conf, which may name others by
// relative paths.
func (e accessEdit) withCandidate(use func(path string) error) error {
	candidate := filepath.Join(filepath.Dir(e.path), fmt.Sprintf("%s.pgsqlms-hba-%d", tempPrefix, os.Getpid()))
	defer runner.AsUser(e.User, func() error { return os.Remove(candidate) }) //nolint:errcheck // a temporary file
	err := runner.AsUser(e.User, func() error { return safefile.ReplaceWithMode(candidate, e.after, 0o600) })
	if err != nil {
		return fmt.Errorf("%s cannot write pg_hba.conf: %w", e.User.Name, err)
	}
	return use(candidate)
}

// ReplaceRules replaces the text of the pg_hba.conf at path, if PostgreSQL can parse the new one. It reloads no server.
func ReplaceRules(ctx context.Context, c pg.Config, path, before, after string) error {
	e := accessEdit{Config: c, disk: safefile.Disk{User: c.User}, path: path, before: before, after: after}
	if err := e.withCandidate(func(candidate string) error { return e.parse(ctx, inDataDir, candidate) }); err != nil {
		return err
	}
	return e.replace(ctx)
}

// replace is ReplaceFile for this edit.
func (e accessEdit) replace(ctx context.Context) error {
	return runner.AsUser(e.User, func() error { return ReplaceFile(ctx, e.path, e.before, e.after, 0o600) })
}
