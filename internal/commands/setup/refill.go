package setup

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"pgsqlms/internal/commands/setup/local"
	"pgsqlms/internal/commands/setup/plan"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/pg/volumes"
	"pgsqlms/internal/store/recordfile"
	"pgsqlms/internal/sys/runner"
)

// filling describes the data that init or join puts into the data directory. It is on disk while that goes on, so that
// the next run can tell what an interrupted one has left from data that somebody has put there since.
type filling struct {
	DataDir     string   `json:"data_directory"`
	System      string   `json:"system,omitempty"` // the system identifier of a clone; empty for a new instance
	Tablespaces []string `json:"tablespaces,omitempty"`
}

// startedMark is written by every start of a postmaster. Neither initdb nor pg_basebackup leaves it.
const startedMark = "postmaster.opts"

func (p *Planner) fillingFile() string {
	return filepath.Join(p.Root, recordfile.DefaultDir, p.Resource+".unfinished-data")
}

// interruptedFilling returns what an interrupted run was putting into this data directory. It reports whether there was
// one.
func (p *Planner) interruptedFilling() (f filling, found bool) {
	text, err := safefile.Read(p.fillingFile(), safefile.MaxLarge)
	if err != nil || json.Unmarshal(text, &f) != nil || f.DataDir != p.Layout.DataDir {
		return filling{}, false
	}
	return f, true
}

// isUnfinished reports whether a data directory with these entries and this pg_control is what an interrupted run has
// left.
func (p *Planner) isUnfinished(names []string, control datadir.ControlData) bool {
	f, interrupted := p.interruptedFilling()
	switch {
	case !interrupted || slices.Contains(names, startedMark):
		return false
	case f.System != "": // pg_basebackup writes pg_control last
		return control.SystemIdentifier == f.System ||
			!local.Exists(p.Layout.User, filepath.Join(f.DataDir, datadir.ControlFile))
	}
	found, err := p.hasUserFiles()
	return err == nil && !found && !slices.ContainsFunc(names, isUsersEntry)
}

// refill empties the directories and calls fill. If that fails, it empties them again.
func (p *Planner) refill(f filling, fill func() error) error {
	text, err := json.Marshal(f)
	if err == nil {
		err = os.MkdirAll(filepath.Dir(p.fillingFile()), 0o755)
	}
	if err == nil {
		err = safefile.Replace(p.fillingFile(), string(text)+"\n", 0o600)
	}
	if err == nil {
		err = p.empty(f)
	}
	if err != nil {
		return err
	}
	if err = fill(); err != nil {
		if left := p.empty(f); left != nil {
			return errors.Join(err, left)
		}
	}
	return errors.Join(err, safefile.RemoveDurably(p.fillingFile()))
}

// empty leaves an empty data directory, and nothing of this version of PostgreSQL in the tablespaces' directories.
func (p *Planner) empty(f filling) error {
	return p.AsUser(func() error {
		// These two go first, so that half an instance can neither be started nor count as user data.
		for _, name := range []string{startedMark, datadir.ControlFile} {
			if err := safefile.RemoveDurably(filepath.Join(f.DataDir, name)); err != nil {
				return err
			}
		}
		err := clearDirectory(f.DataDir, func(string) bool { return true })
		for _, dir := range f.Tablespaces {
			err = errors.Join(err, clearDirectory(dir, p.isTablespaceEntry))
		}
		return err
	})
}

func (p *Planner) isTablespaceEntry(name string) bool {
	return strings.HasPrefix(name, volumes.TablespacePrefix(p.Layout.Major))
}

// emptyByHand returns the commands that do what empty does.
func (p *Planner) emptyByHand(f filling) string {
	var lines []string
	add := func(dir string, tests ...string) {
		find := slices.Concat([]string{dir + "/", "-mindepth", "1"}, tests, []string{"-delete"})
		lines = append(lines,
			plan.ByHand(runner.Cmd{Path: "install", Args: []string{"-d", "-m", "0700", dir}, User: &p.Layout.User}),
			plan.ByHand(runner.Cmd{Path: "find", Args: find, User: &p.Layout.User}))
	}
	add(f.DataDir)
	for _, dir := range f.Tablespaces {
		add(dir, "-path", filepath.Join(dir, volumes.TablespacePrefix(p.Layout.Major)+"*"))
	}
	return strings.Join(lines, "\n")
}

// clearDirectory leaves a directory without the entries that match, and with a mode that PostgreSQL accepts. It keeps
// the directory, which may be a mount point.
func clearDirectory(dir string, matches func(name string) bool) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	return errors.Join(safefile.RemoveEntries(dir, matches), os.Chmod(dir, 0o700)) //nolint:gosec // a directory
}
