package settings

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/conftext"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/sys/names"
	"pgsqlms/internal/sys/runner"
	"pgsqlms/internal/text/secret"
	"pgsqlms/internal/text/shell"
	"pgsqlms/internal/text/shellwords"
)

// This file has the rules and trials for the changes that a node takes over from the primary; see package follow.

// IsFollowed reports whether the other nodes follow a change of a setting.
func IsFollowed(name string) bool {
	return ofAgent[name] == "" && !slices.Contains(ofNode, name) && name != "synchronized_standby_slots" &&
		!beginsWithAny(name, []string{notePrefix, "recovery_target"})
}

// RejectsItself reports whether a line of pg_hba.conf keeps this node from replicating from itself, as PAF requires.
func RejectsItself(line, node string) bool {
	r := conftext.Rules(line + "\n")[0]
	if !r.Rejects() || !r.ForReplication() {
		return false
	}
	if network, isNetwork := r.Network(); isNetwork {
		own, err := names.OwnNetworks()
		return network.IsSingleIP() && (err != nil || own.HasAny(network.Addr()))
	}
	host, _, _ := strings.Cut(r.Address, ".")
	short, _, _ := strings.Cut(node, ".")
	return strings.EqualFold(host, short)
}

// AgentsLines are the settings whose line in postgresql.auto.conf is not the administrator's.
type AgentsLines struct {
	Marked map[string]bool // it holds only until the administrator sets a value
	ForAll map[string]bool // of the parameter settings
	Lent   map[string]bool // the administrator's line will come back
}

// AgentsLinesIn returns those of a postgresql.auto.conf.
func AgentsLinesIn(text string) AgentsLines {
	file := autoConf(text)
	a := AgentsLines{Marked: map[string]bool{}, ForAll: map[string]bool{}, Lent: map[string]bool{}}
	notes, values := file.notes(), file.values()
	for note := range values {
		if name, isMark := strings.CutPrefix(note, query.MarkPrefix); isMark {
			a.Marked[name] = file.sources(name).Authorship().Agents
		}
	}
	for name := range notes.Applied {
		a.ForAll[name] = true
	}
	for name := range file.raised() {
		a.Lent[name] = true
	}
	_, a.Lent[recycleSetting] = values[recycleNote]
	return a
}

// Has reports whether a setting is among them.
func (a AgentsLines) Has(name string) bool { return a.Marked[name] || a.ForAll[name] || a.Lent[name] }

// AfterEdits returns what the wanted list has to become after the administrator has edited what the agent had written;
// nil if it stays. A setting leaves the list, so that its value cannot reach the CIB. rules is the text of pg_hba.conf.
func AfterEdits(wanted List, auto, rules string) List {
	file, noted := autoConf(auto), wanted.asNoted()
	applied, values := file.notes().Applied.withDigests(), file.values()
	after := wanted.With(nil)
	for name, value := range wanted.With(nil, append(Names(file.raised()), Access)...) {
		isLent := name == recycleSetting && values[recycleNote] != ""
		if now, isSet := values[name]; applied[name] == noted[name] && (!isSet || now != value) && !isLent {
			delete(after, name)
		}
	}
	if written, err := wanted.AccessRules(); err == nil && applied[Access] == noted[Access] {
		if edited, isEdited := conftext.EditedManagedRules(rules, written); isEdited {
			after = after.WithAccessRules(edited)
		}
	}
	if len(after.Differing(wanted)) == 0 {
		return nil
	}
	return after
}

// TryChange tries the differences between two whole configurations, and returns the reasons, by name, for which some
// must be left out. They quote no value that may be a secret.
func TryChange(ctx context.Context, c pg.Config, before, after List) (List, error) {
	var open []string
	reasons := List{}
	for _, name := range after.Differing(before) {
		if value, isSet := after[name]; isSet {
			reasons[name] = whyNotFollowed(ctx, c, name, value)
		}
		if reasons[name] == "" {
			open = append(open, name)
			delete(reasons, name)
		}
	}
	whole := autoConf("").with(before, Names(before)...)
	_, err := applyAccepted(whole, after, open, reasons, func(file autoConf) error {
		return tryAlone(ctx, c, file, open)
	})
	for name, why := range reasons {
		for _, changed := range open {
			if value := after[changed]; mayHoldSecret(changed, value) {
				why = strings.ReplaceAll(why, value, secret.Mask)
			}
		}
		reasons[name] = why
	}
	return reasons, cmp.Or(ctx.Err(), err)
}

// sessionLibraries is loaded by each session, and by no trial start.
const sessionLibraries = "session_preload_libraries"

// tryAlone is try for a file that is the whole configuration.
func tryAlone(ctx context.Context, c pg.Config, file autoConf, changed []string) error {
	return withTrialDir(c, inDataDir, file, func(dir string) error {
		s := trialServer{Config: c, dir: dir, changed: changed}
		s.StartOpts += " -c " + shell.Exact("config_file="+filepath.Join(dir, autoConfName))
		if err := s.check(ctx); err != nil || !slices.Contains(changed, sessionLibraries) {
			return err
		}
		libraries := "shared_preload_libraries=" + file.values()[sessionLibraries]
		_, err := s.start(ctx, runner.Run, append([]string{libraries}, untilMemory...))
		return err
	})
}

// standbyCommands are run by no primary, and end a standby if their program is missing (RestoreArchivedFile and
// ExecuteRecoveryCommand in xlogarchive.c).
var standbyCommands = []string{"restore_command", "archive_cleanup_command", "recovery_end_command"}

// whyNotFollowed returns what speaks against a value that a trial start would accept; empty if nothing does.
func whyNotFollowed(ctx context.Context, c pg.Config, name, value string) string {
	switch danger := endangers(name, value); {
	case danger != nil:
		return danger.Found
	case name == "default_transaction_isolation" && strings.EqualFold(value, "serializable"):
		return "with serializable as the default, every query on a standby would fail"
	case name == "fsync" && IsOff(value):
		return "with fsync=off, a standby would confirm commits that a power loss can take"
	case slices.Contains(lockOut, name) && !IsOff(value), name == "local_preload_libraries" && value != "":
		return Refuse(name, value).Found
	case slices.Contains(standbyCommands, name) && lacksProgram(ctx, c, value):
		return "its program is not installed on this node"
	}
	return ""
}

// lacksProgram reports whether a command begins with a plain word that the shell does not find.
func lacksProgram(ctx context.Context, c pg.Config, command string) bool {
	first, _, _ := strings.Cut(strings.TrimSpace(command), " ")
	words, err := shellwords.Split(first)
	if err != nil || len(words) != 1 || strings.ContainsAny(first, "=%$~") {
		return false
	}
	out, err := runner.Run(ctx, runner.Cmd{
		Path: "/bin/sh", Args: []string{"-c", `command -v "$0"`, words[0]},
		Dir: c.DataDir, User: &c.User, Inherited: c.ServerEnvironment(),
	})
	return err == nil && out.Code != 0
}

// TryAccess returns why the pg_hba.conf at path, and pg_ident.conf, must not be changed to those of a configuration.
func TryAccess(ctx context.Context, c pg.Config, path string, after conftext.Configuration, nodes Nodes) error {
	e := accessEdit{Config: c, disk: safefile.Disk{User: c.User}, path: path, after: textOf(after.Rules)}
	return e.withCandidate(func(candidate string) error {
		if err := e.parseWithMaps(ctx, candidate, textOf(after.Maps)); err != nil {
			return err
		}
		return e.checkLogins(ctx, nodes, candidate)
	})
}

func textOf(entries []conftext.Entry) string {
	var text strings.Builder
	for _, e := range entries {
		text.WriteString(e.Text + "\n")
	}
	return text.String()
}

// mapErrors begin PostgreSQL's messages about pg_ident.conf, none of which ends a start (parse_ident_line in hba.c).
var mapErrors = []string{"missing entry", "invalid regular expression", "multiple values in ident field"}

// parseWithMaps quotes none of PostgreSQL's messages, since they may quote a password.
func (e accessEdit) parseWithMaps(ctx context.Context, candidate, maps string) error {
	return e.withParser(ctx, inDataDir, func(dir string, read parser) error {
		ident := filepath.Join(dir, "global", "maps")
		if err := runner.AsUser(e.User, func() error { return os.WriteFile(ident, []byte(maps), 0o600) }); err != nil {
			return err
		}
		switch said, err := read("hba_file="+candidate, "ident_file="+ident); {
		case err != nil:
			return err
		case !strings.Contains(said, noWALMessage):
			return fmt.Errorf("PostgreSQL does not accept the rules; on the primary: %s", ShowRuleErrors)
		case slices.ContainsFunc(mapErrors, func(message string) bool { return strings.Contains(said, message) }):
			return errors.New("PostgreSQL does not accept the lines of pg_ident.conf")
		}
		return nil
	})
}
