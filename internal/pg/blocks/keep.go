package blocks

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net/netip"
	"os"
	"path/filepath"
	"slices"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/conftext"
	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/pg/settings"
	"pgsqlms/internal/sys/names"
	"pgsqlms/internal/sys/runner"
)

// Member is a node of a cluster. Its functions are called only if a block is lost.
type Member struct {
	Name     string
	CopyPath string

	Others func() ([]string, error) // the other nodes
	System func() (string, error)   // the system identifier of the cluster's data; empty if it is not known
}

// Change is what Keep has done.
type Change struct {
	Added, Removed []string // the settings that have got or lost a stand-in
	Rules          bool     // pg_hba.conf has got its blocks back
}

// NeedsReload reports whether a file of PostgreSQL's has changed.
func (c Change) NeedsReload() bool { return len(c.Added)+len(c.Removed) > 0 || c.Rules }

// keeper is one call of Keep.
type keeper struct {
	Member
	Change
	db    *pg.Instance
	disk  safefile.Disk
	roots conftext.Roots
}

// Keep puts the lines of lost blocks in force again, and renews the copy of the others. It needs no running server, and
// reloads none. While nothing changes, it only reads files. The change is valid with an error, too.
func Keep(ctx context.Context, i *pg.Instance, m Member) (Change, error) {
	c := i.Config()
	k := keeper{Member: m, db: i, disk: safefile.Disk{User: c.User}, roots: conftext.Roots{Config: c.ConfigPath()}}
	last, err := ReadCopy(m.CopyPath, c.DataDir)
	if err != nil {
		return Change{}, err
	}
	f, configErr := readConfig(k.disk, k.roots)
	standIns, err := settings.ReadStandIns(c)
	if len(last.Settings)+len(last.Nodes)+len(f.lines)+len(standIns.Values) == 0 { // it was set up by hand
		return Change{}, nil
	}
	major, versionErr := i.Version()
	if err := cmp.Or(configErr, err, versionErr); err != nil {
		return Change{}, err
	}
	const hbaFile = "hba_file"
	k.roots.HBA = settings.PathOf(c, hbaFile, cmp.Or(standIns.Others[hbaFile], f.all[hbaFile].Value))
	k.roots.Major = major

	settingsErr := k.keepSettings(ctx, last, f, standIns)
	next := last.withSettingsOf(f, m.Name)
	next.DataDir = c.DataDir
	var rulesErr error
	next.RulesCopy, rulesErr = k.keepRules(ctx, last.RulesCopy)
	return k.Change, errors.Join(settingsErr, rulesErr, k.store(ctx, last, next))
}

func (k *keeper) keepSettings(ctx context.Context, last Copy, f config, present settings.StandIns) error {
	wanted := last.standIns(f, present.Values, k.Name).With(nil, settings.Names(present.Others)...)
	if maps.Equal(wanted, present.Values) {
		return nil
	}
	if text, err := k.disk.Read(k.roots.Config); err != nil || text == "" { // a reload would reset every setting
		return err
	}
	if err := k.checkData(ctx); err != nil {
		return err
	}
	if err := present.Replace(ctx, k.db.Config(), wanted); err != nil {
		return err
	}
	for _, name := range wanted.Differing(present.Values) {
		if _, stays := wanted[name]; stays {
			k.Added = append(k.Added, name)
		} else {
			k.Removed = append(k.Removed, name)
		}
	}
	return nil
}

// keepRules returns the next copy, which is the last one after an error.
func (k *keeper) keepRules(ctx context.Context, last RulesCopy) (RulesCopy, error) {
	text, err := k.disk.Read(k.roots.HBA)
	if err == nil && last.isLostIn(text) {
		return last, k.restoreRules(ctx, last, text)
	}
	next, err := last.renewed(k.disk, k.roots)
	if err != nil {
		return last, err
	}
	return next, nil
}

func (k *keeper) restoreRules(ctx context.Context, last RulesCopy, text string) error {
	outside, err := RulesOutside(k.disk, k.roots)
	if err != nil || text == "" { // a tool has only begun to write it
		return err
	}
	nodes, err := k.nodes(ctx)
	isAlone := len(nodes.Others) == 0 // no standby needs the rules, and nothing shows whether they were replaced
	if err != nil || isAlone || last.IsReplacedBy(outside, nodes) {
		return err
	}
	restored, err := last.restoredIn(text, outside)
	if err != nil {
		return fmt.Errorf("%s: %w", k.roots.HBA, err)
	}
	if err := k.checkData(ctx); err != nil {
		return err
	}
	err = settings.ReplaceRules(ctx, k.db.Config(), k.roots.HBA, text, restored)
	k.Rules = err == nil
	return err
}

func (k *keeper) nodes(ctx context.Context) (Nodes, error) {
	others, err := k.Others()
	own, ownErr := names.OwnNetworks()
	n := Nodes{Others: others, Own: own, Of: map[string][]netip.Addr{}}
	for node, answer := range names.Default.Known(ctx, others) {
		n.Of[node] = answer.Addresses
	}
	return n, errors.Join(err, ownErr)
}

// checkData refuses a new instance in place of the cluster's, which lacks the blocks too. It must not be opened to the
// network, nor started as a standby.
func (k *keeper) checkData(ctx context.Context) error {
	system, err := k.System()
	if err != nil || system == "" {
		return err
	}
	control, err := k.db.Control(ctx)
	if err == nil && control.SystemIdentifier != system {
		return fmt.Errorf("found the system identifier %s in %s, expected the cluster's, %s", control.SystemIdentifier,
			k.db.Config().DataDir, system)
	}
	return err
}

// ReadCopy takes a damaged file for an empty one.
func ReadCopy(path, dataDir string) (Copy, error) {
	f, err := runner.OpenOwn(path, os.O_RDONLY)
	if errors.Is(err, fs.ErrNotExist) {
		return Copy{}, nil
	}
	if err != nil {
		return Copy{}, err
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, safefile.MaxLarge))
	c, _ := Decode(string(text), dataDir)
	return c, err
}

// store replaces the copy. It takes no settings that PostgreSQL cannot read, since their stand-ins would fail a start.
func (k *keeper) store(ctx context.Context, last, next Copy) error {
	if next.Encode() == last.Encode() {
		return nil
	}
	var err error
	if !slices.Equal(next.Settings, last.Settings) {
		_, err = k.db.Setting(ctx, "hot_standby")
	}
	if err == nil {
		err = os.MkdirAll(filepath.Dir(k.CopyPath), 0o755)
	}
	if err == nil {
		err = runner.ReplaceDurably(k.CopyPath, []byte(next.Encode()))
	}
	if err != nil {
		return fmt.Errorf("the copy in %s is not renewed: %w", k.CopyPath, err)
	}
	return nil
}
