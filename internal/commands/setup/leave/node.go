package leave

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"pgsqlms/internal/commands/setup"
	"pgsqlms/internal/commands/setup/local"
	"pgsqlms/internal/commands/setup/network"
	"pgsqlms/internal/commands/setup/plan"
	"pgsqlms/internal/pg/blocks"
	"pgsqlms/internal/pg/conftext"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/settings"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/store/recordfile"
	"pgsqlms/internal/text/shell"
	"pgsqlms/metadata"
)

// leaveNote is on the last primary from the deletion of the resource to the end of `pgsqlms leave`. No other node
// starts PostgreSQL.
type leaveNote struct {
	Params    map[string]string    `json:"parameters"`
	Addresses []network.Assignment `json:"addresses,omitempty"`

	// Timeline tells an outdated note: if the deletion fails and the cluster goes on, the next promotion changes it.
	Timeline wal.Timeline `json:"timeline"`

	// Deleted is set after the deletion. If this node dies before that, the cluster may go on without it, and Timeline
	// does not show it.
	Deleted bool `json:"deleted"`
}

const noteSuffix = ".leave"

func (p *planner) noteFile() plan.Edit {
	return plan.Edit{Path: filepath.Join(p.Root, recordfile.DefaultDir, p.Resource+noteSuffix), Root: true, Mode: 0o600}
}

func (p *planner) storeNote(ctx context.Context) error {
	control, err := p.DB.Control(ctx)
	if err != nil {
		return err
	}
	p.note.Timeline = control.Timeline
	p.note.Params = p.Layout.Parameters()
	p.note.Params[metadata.PGData], p.note.Params[metadata.DataDir] = p.Layout.PGData, p.Layout.DataDir
	file := p.noteFile()
	file.Change = func(string) (string, error) {
		text, err := json.Marshal(p.note)
		return string(text), err
	}
	return p.Apply(file)
}

// decode reads a file of JSON, unless it is missing.
func decode[T leaveNote | blocks.Copy](p *planner, file plan.Edit, into *T) error {
	text, err := p.Read(file)
	if text != "" {
		err = json.Unmarshal([]byte(text), into)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", file.Path, err)
	}
	return nil
}

// deletedWith returns the resources that the CIB lacks, and of which this node has a file with one of the suffixes.
func (p *planner) deletedWith(suffixes ...string) (names []string) {
	files, _ := filepath.Glob(filepath.Join(p.Root, recordfile.DefaultDir, "*")) // only a malformed pattern fails
	for _, path := range files {
		name := strings.TrimSuffix(filepath.Base(path), filepath.Ext(path))
		if _, exists := p.CIB.Resource(name); !exists && slices.Contains(suffixes, filepath.Ext(path)) {
			names = append(names, name)
		}
	}
	return slices.Compact(names)
}

// unfinished returns a resource that an interrupted run on this node has deleted, or "".
func (p *planner) unfinished() string { return cmp.Or(p.deletedWith(noteSuffix)...) }

// remains returns the deleted resources that this node has yet to leave.
func (p *planner) remains() []string {
	return p.deletedWith(noteSuffix, filepath.Ext(p.BlockCopyFile().Path))
}

// chooseRemains finds the name of a deleted resource by this node's files, unless it is known.
func (p *planner) chooseRemains(context.Context) error {
	if p.Resource != "" {
		return nil
	}
	names := p.remains()
	if len(names) > 1 {
		p.Checks.Fail("resource", "", "this node has files of the resources "+strings.Join(names, ", "),
			"one of them to be named", "add --resource NAME")
	}
	p.Resource = cmp.Or(append(names, setup.DefaultResource)...)
	return nil
}

// finishLeaving plans what is left on this node once the resource is deleted.
func (p *planner) finishLeaving(ctx context.Context) error {
	var copied blocks.Copy
	if err := errors.Join(decode(p, p.noteFile(), &p.note), decode(p, p.BlockCopyFile(), &copied)); err != nil {
		return err
	}
	if p.note.Params == nil && copied.DataDir == "" && !p.Host().IsPrepared() {
		// the name may be mistyped, or that of the deleted clone
		found := "neither the CIB nor this node has anything of " + p.Resource
		if names := p.remains(); len(names) > 0 {
			p.Checks.Fail("resource", "", found, strings.Join(names, " or "),
				"pgsqlms leave --resource "+shell.Word(names[0]))
		} else if p.isShared() {
			p.Checks.Fail("resource", "", found, "the name of a resource", "pcs resource status")
		}
		return nil
	}
	if params := setup.ParametersOf(p.note.Params); p.note.Params == nil {
		p.FindInstance(ctx, copied.DataDir, "")
	} else {
		user, _ := p.SystemUser(ctx, params.SystemUser)
		p.Layout = local.LayoutOf(user, params)
	}
	return p.Run(ctx, p.CheckPrograms, p.startIfLastPrimary, p.cleanUp)
}

func (p *planner) startIfLastPrimary(ctx context.Context) error {
	standby, err := p.DB.StandbySignal()
	if err == nil && !standby {
		control, err := p.DB.Control(ctx)
		if err != nil && p.note.Params != nil {
			return err
		}
		if p.note.Params != nil && control.Timeline == p.note.Timeline && (p.note.Deleted || p.liveCIB) {
			return p.Run(ctx, p.findService, p.startAlone, p.endFencing)
		}
		p.Checks.Warn(setup.DataCheck, "", "this node is no standby, and is not known to be the last primary",
			"that pgsqlms leave has deleted the resource",
			"only if it was the last primary: remove "+query.StandbyNamesSetting+" from "+setup.AutoConfigName+
				", enable and start PostgreSQL's service, "+
				"add the virtual IP, and drop the slots pgsqlms_* and the role "+query.ReplicationRole)
	}
	p.ReadPlaces(ctx)
	p.Checks.Pass(setup.DataCheck, "", p.Layout.DataDir+" stays as it is, and PostgreSQL is not started here")
	return err
}

// agentsSettings are those that the agent writes to postgresql.auto.conf.
var agentsSettings = []string{
	query.StandbyNamesSetting, "synchronized_standby_slots", "primary_slot_name", setup.ConninfoSetting,
}

// startAlone appends the steps that start the last primary under systemd, and drop what served its standbys.
func (p *planner) startAlone(ctx context.Context) error {
	firstDown, reset := len(p.Steps), p.ResetEdit(agentsSettings...)
	p.Add("turn synchronous replication off, and "+reset.Text, reset.Shown+"\n# if another file sets "+
		query.StandbyNamesSetting+", set it to '' there", p.endSynchronous)
	err := p.Host().GiveToService(ctx, p.unit, p.note.Addresses)
	p.Steps = append(p.Steps, plan.Step{ // Debian's service reports success even if the start has failed
		Text: "wait until PostgreSQL accepts commits", ByHand: p.SQLByHand("SELECT 1"), Timeout: setup.StartWait,
		Until: func(ctx context.Context) (missing, fatal error) {
			if found, err := p.DB.Processes(); err == nil && !found.Running() {
				return nil, fmt.Errorf("PostgreSQL has not started: see journalctl --unit %s", shell.Word(p.unit))
			}
			return p.WithStatus(ctx, setup.CommitsWait), nil
		},
	})
	p.MarkDown(firstDown)
	drop := "drop the slots of the nodes, the schema pgsqlms and the role " + query.ReplicationRole +
		"; if objects of yours depend on that role, only take its login away"
	p.Add(drop, p.SQLByHand(query.DropReplicationSQL), func(ctx context.Context) error {
		return p.WithConn(ctx, func(conn *query.Conn) error {
			_, err := conn.Query(ctx, query.DropReplicationSQL)
			return err
		})
	})
	p.Next = append(p.Next, "pgsqlms leave --resource "+shell.Word(p.Resource)+", on each other node that you keep")
	return err
}

// endSynchronous removes the agent's settings, and overrides a list of the administrator's, for which all commits would
// wait.
func (p *planner) endSynchronous(ctx context.Context) error {
	e := p.ResetEdit()
	e.Change = func(old string) (string, error) {
		return settings.WithoutNotes(conftext.Without(old, agentsSettings...)), nil
	}
	if err := p.Apply(e); err != nil {
		return err
	}
	if left, err := p.DB.Settings(ctx, query.StandbyNamesSetting); err != nil || left[query.StandbyNamesSetting] == "" {
		return err
	}
	e.Change = func(old string) (string, error) {
		return conftext.WithLineEnd(old) + conftext.Setting{Name: query.StandbyNamesSetting}.Line() + "\n", nil
	}
	return p.Apply(e)
}

// cleanUp appends the steps that undo the changes to this node's files. What clients rely on stays.
func (p *planner) cleanUp(ctx context.Context) error {
	forStandbys := []string{setup.ConninfoSetting, "wal_keep_size", "wal_keep_segments", "wal_retrieve_retry_interval"}
	p.AddEdit(p.unblockEdit(p.Layout.ConfigFile, strings.Join(forStandbys, ", "), func(line string) bool {
		return conftext.Without(line+"\n", forStandbys...) == ""
	}))
	p.AddEdit(p.rulesEdit())
	p.AddEdit(p.unblockEdit(p.PassFile(), "the password of "+query.ReplicationRole, func(line string) bool {
		_, is := p.EntryOf(query.ReplicationRole, line)
		return is
	}))
	p.AddReload()
	p.leaveArchive()
	err := p.Host().Release(ctx, p.isShared())
	record, book := recordfile.Of(p.Environ, p.Resource), recordfile.AddressBook(p.Environ, p.Resource)
	p.AddRemoval("what pgsqlms has stored of the resource", p.Root+record.Copy, p.Root+record.Path,
		p.Root+book.Copy, p.Root+book.Path, p.BlockCopyFile().Path,
		p.Root+recordfile.Changes(p.Environ, p.Resource), p.noteFile().Path)
	return err
}

// leaveArchive warns of the WAL that the agent would have archived, and has the node forget the archive's end. That
// would look like the beginning of a gap if the instance became a cluster again.
func (p *planner) leaveArchive() {
	if kept, _ := p.DB.KeptSegments(); len(kept) > 0 { // without an answer there is nothing to say
		p.Checks.Warn("archiving", "", "this node keeps WAL from "+kept[0]+" on that the archive may lack",
			"none: nothing archives it afterwards", "take a new backup afterwards, and remove "+
				p.DB.Path("pg_wal/"+datadir.KeptWALDir)+" and "+p.Layout.DataDir+datadir.KeptWALSuffix)
	}
	for _, g := range p.CIB.ArchiveGaps(p.Resource) {
		p.Checks.Warn("archiving", "", "the archive has a gap from "+g.From+" to before "+g.To,
			"none: nothing reports it afterwards", "take a new backup")
	}
	if end, _ := p.DB.ArchiveEnd(); !end.IsZero() {
		p.Add("forget how far the archive reaches",
			shell.As(p.Layout.User.Name, "rm", p.DB.Path(datadir.ArchiveEndFile)),
			func(context.Context) error { return p.DB.NoteArchiveEnd(wal.Position{}) })
	}
}

// rulesEdit returns the edit that removes the rules for the nodes from pg_hba.conf.
func (p *planner) rulesEdit() plan.Edit {
	e := p.unblockEdit(p.Layout.HBAFile, "the rules for "+query.ReplicationRole, func(line string) bool {
		return !strings.HasSuffix(line, `\`) && conftext.Rules(line + "\n")[0].Users == query.ReplicationRole
	})
	unblock, last := e.Change, p.LastBlocks()
	e.Change = func(old string) (string, error) {
		old = conftext.WithoutRules(old, conftext.Rule.IsLockOut)
		return unblock(conftext.WithTLSRules(last.WithoutStrays(old, query.ReplicationRole), nil))
	}
	return e
}

// unblockEdit returns the edit that removes some lines from the cluster's block, and the marks of all blocks.
func (p *planner) unblockEdit(path, what string, goes func(line string) bool) plan.Edit {
	text := "remove " + what + " from the block of pgsqlms, and keep all other lines"
	return plan.Edit{Text: text, Path: path, Mode: 0o600, Shown: "# in " + shell.Word(path) + ", " + text,
		Change: func(old string) (string, error) {
			found, err := conftext.Cluster.Find(old)
			kept := slices.DeleteFunc(found.Lines, goes)
			changed := found.Replace(kept, conftext.Top)
			if path == p.PassFile() && len(kept) > 0 { // other instances share that block
				return changed, err
			}
			return conftext.Unmarked(changed), err
		}}
}
