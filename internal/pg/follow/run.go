package follow

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/conftext"
	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/pg/settings"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/sys/runner"
	"pgsqlms/internal/text/console"
)

// Member is a node of a cluster, at one moment.
type Member struct {
	Name   string
	Path   string   // of its stored file
	Others []string // the other nodes with a database
	Nodes  settings.Nodes

	Timeline wal.Timeline // on which it is the primary; zero for a standby
	Loaded   time.Time    // when the primary has last read its files
	Streams  bool         // it is a standby of another node
	Restored bool         // its files are from a backup, and so may lack any change
	Off      bool         // the cluster does not follow

	ForAll    settings.List // the parameter settings
	Announced Heads
	FetchWait time.Duration
	Reload    func() error // nil if no server runs
}

// Result is what Run has done and found. It has no values.
type Result struct {
	Heads    Heads
	Made     []string // the items whose changes it has added to the log
	Followed []string // those that it has edited
	Problems []Problem

	// ForAll is what the parameter settings has to become, after a change of what it sets; nil if it stays.
	ForAll settings.List
}

// node is one call of Run.
type node struct {
	Member
	Result
	db *pg.Instance

	stored stored
	saved  string // the text of the stored file

	storesVerdicts bool // it is a call of Try
}

// Run adds a primary's changes to the log, fetches the announced changes that the node lacks, and makes the open ones.
// The result is valid with an error, too.
func Run(ctx context.Context, i *pg.Instance, m Member) (Result, error) {
	n := &node{Member: m, db: i}
	err := n.run(ctx)
	return n.Result, err
}

func (n *node) run(ctx context.Context) error {
	if err := n.load(); err != nil {
		return err
	}
	if n.Off { // what is changed meanwhile stays each node's own
		n.stored.Items, n.stored.AsPrimary = nil, false
		return n.save(ctx)
	}
	if n.Restored {
		n.stored.Open, n.stored.AsPrimary = nil, false
		for _, c := range n.stored.Changes {
			n.stored.Open = append(n.stored.Open, c.ID)
		}
	}
	inForce, err := n.note()
	if err != nil {
		return err
	}
	if n.stored.Heads.Lacks(n.Announced) {
		if err := n.fetch(ctx); err != nil {
			n.Problems = append(n.Problems, Problem{Cause: Unfetched, Why: console.FirstLine(err)})
		}
	}
	unsaved := n.save(ctx) // a trial may use up the time
	if unsaved == nil {
		n.Heads = n.stored.Heads
	}
	return errors.Join(unsaved, n.apply(ctx, settingsPart, inForce), n.apply(ctx, accessPart, inForce), n.save(ctx))
}

func (n *node) read() (*files, error) {
	c := n.db.Config()
	disk := safefile.Disk{User: c.User}
	major, err := n.db.Version()
	if err != nil {
		return nil, err
	}
	roots, err := settings.RootsOf(c, major)
	if err != nil {
		return nil, err
	}
	return readFiles(disk, roots, n.Name)
}

// note renews the stored items, and returns the parts for which it has. A primary adds the differences to the log. A
// stopped primary keeps its items, so that an edit counts if it becomes the primary again.
func (n *node) note() (inForce []part, err error) {
	isPrimary := n.Timeline != 0
	if !isPrimary && !n.Streams && n.stored.AsPrimary {
		return nil, nil
	}
	f, err := n.read()
	if err != nil {
		return nil, err
	}
	isFirst := n.stored.Items == nil
	if n.stored.AsPrimary = isPrimary; isFirst {
		n.stored.Items = map[part][]Item{}
	}
	for _, of := range []part{settingsPart, accessPart} {
		if isPrimary && !isFirst && !n.isInForce(f, of) {
			continue
		}
		now := f.itemsAfter(n.stored.Items[of], of)
		if isPrimary && !isFirst {
			n.record(f.changesSince(n.stored.Items[of], now))
		}
		n.stored.Items[of], inForce = now, append(inForce, of)
	}
	if isPrimary {
		rules := ""
		if slices.Contains(inForce, accessPart) {
			rules = f.onDisk[f.roots.HBA]
		}
		n.Result.ForAll = settings.AfterEdits(n.Member.ForAll, f.onDisk[f.roots.AutoConfig], rules)
	}
	return inForce, nil
}

// itemsAfter returns the items of a part that replace the stored ones. A setting whose line the agent has borrowed
// stays as it was. So does what ALTER SYSTEM hides, so that an edit there is a change once a RESET uncovers it.
func (f *files) itemsAfter(before []Item, of part) []Item {
	isLent := func(i Item) bool { return i.Kind == conftext.SettingLine && f.agents.Lent[i.Key] }
	items, earlier := slices.DeleteFunc(f.items(of), isLent), byName(before)
	for n, i := range items {
		if was := earlier[i.Name]; was != nil && was.File == autoConfName && i.File == autoConfName {
			items[n].Beneath = was.Beneath
		}
	}
	return append(items, slices.DeleteFunc(slices.Clone(before), func(i Item) bool { return !isLent(i) })...)
}

func (n *node) record(changes []Change) {
	n.stored.add(changes, n.Name, n.Timeline, n.Announced)
	for _, c := range changes {
		n.Made = append(n.Made, c.describe())
	}
}

// isInForce reports whether no file of a part has changed since the last reload. ALTER SYSTEM counts at once. An
// empty postgresql.conf is what a full disk leaves of an edit, and no removal of all settings.
func (n *node) isInForce(f *files, of part) bool {
	if of == settingsPart && f.onDisk[f.roots.Config] == "" {
		return false
	}
	paths := []string{f.roots.Config}
	if of == accessPart {
		paths = []string{f.roots.HBA, f.roots.Ident}
	}
	for _, i := range slices.Concat(f.items(of), n.stored.Items[of]) {
		if i.File != autoConfName {
			paths = append(paths, f.local(i.Kind, i.File))
		}
	}
	slices.Sort(paths)
	return !slices.ContainsFunc(slices.Compact(paths), func(path string) bool {
		changed, err := changedAt(n.db.Config(), path)
		if err != nil && path != f.roots.Ident { // it was removed
			changed, _ = changedAt(n.db.Config(), filepath.Dir(path))
		}
		return changed.After(n.Loaded)
	})
}

// changedAt is not misled by a tool that copies a file with its modification time.
func changedAt(c pg.Config, path string) (at time.Time, err error) {
	err = runner.AsUser(c.User, func() error {
		info, err := os.Stat(path)
		if err == nil {
			at = time.Unix(info.Sys().(*syscall.Stat_t).Ctim.Unix())
		}
		return err
	})
	return at, err
}

// AlteredAt returns when ALTER SYSTEM has last written its file; zero if that is not known.
func AlteredAt(c pg.Config) time.Time {
	at, _ := changedAt(c, settings.AutoConfPath(c))
	return at
}

// apply makes the open changes of a part. They are closed only after the reload, so an action that is killed before
// that leaves them to the next one.
func (n *node) apply(ctx context.Context, of part, inForce []part) error {
	if len(n.stored.Open) == 0 {
		return nil
	}
	try, what := n.applySettings, "the settings"
	if of == accessPart {
		try, what = n.applyAccess, "pg_hba.conf and pg_ident.conf"
	}
	p, err := try(ctx)
	if err == nil {
		err = n.write(ctx, p.files)
	}
	if err == nil && len(p.closed) > 0 && n.Reload != nil {
		err = n.Reload()
	}
	n.Problems = append(n.Problems, p.problems...)
	switch {
	case ctx.Err() != nil:
		return fmt.Errorf("%s: %w", what, ctx.Err())
	case err != nil:
		n.Problems = append(n.Problems, Problem{Cause: Rejected, What: what, Why: console.FirstLine(err)})
		return nil
	}
	closed := map[ID]bool{}
	for _, id := range p.closed {
		closed[id] = true
	}
	n.stored.Open = slices.DeleteFunc(n.stored.Open, func(id ID) bool { return closed[id] })
	n.Followed = append(n.Followed, p.followed...)
	if n.stored.Items != nil && (n.Timeline == 0 && len(p.followed) > 0 || slices.Contains(inForce, of)) {
		n.stored.Items[of] = p.itemsAfter(n.stored.Items[of], of)
	}
	return nil
}
