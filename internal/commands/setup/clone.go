package setup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"pgsqlms/internal/commands/setup/host"
	"pgsqlms/internal/commands/setup/local"
	"pgsqlms/internal/commands/setup/plan"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/pg/conftext"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/newdata"
	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/pg/volumes"
	"pgsqlms/internal/sys/runner"
	"pgsqlms/internal/text/console"
	"pgsqlms/internal/text/shell"
)

// checkDisposable checks that what the data directory holds may be removed.
func (p *joinPlanner) checkDisposable(ctx context.Context) error {
	dir := p.Layout.DataDir
	const expected = "an empty directory, or an instance that nobody has changed"
	todo := "to delete the data, add --discard-data; to keep it: " + p.moveDataAway()
	var touched error
	if p.Data.Contents == UnusedData && !p.o.DiscardData {
		touched = p.checkUntouched(ctx, p.Data)
	}
	switch d := p.Data; {
	case touched != nil:
		p.Checks.Fail(DataCheck, "", dir+" has an instance that may be in use: "+console.FirstLine(touched), expected,
			todo)
	case d.Contents == NoData:
		p.Checks.Pass(DataCheck, "", dir+" is empty")
	case d.Contents == UnfinishedData:
		p.Checks.Pass(DataCheck, "", dir+" has what an interrupted run has left, which is removed")
	case d.Contents == UnusedData && !p.o.DiscardData:
		p.Checks.Pass(DataCheck, "",
			dir+" has an instance without user data, which is removed with all files in that directory")
	case d.Contents == ForeignData && !local.Exists(p.Layout.User, filepath.Join(dir, "PG_VERSION")):
		p.Checks.Fail(DataCheck, "", dir+" has files, and is no data directory", "an empty directory, or an instance",
			"move those files away")
	case p.o.DiscardData:
		p.Checks.Warn(DataCheck, "", "everything in "+dir+" is deleted, as --discard-data asks",
			"that you do not need those data", "")
	case d.Contents == ForeignData:
		p.Checks.Fail(DataCheck, "", dir+" has data that cannot be read: "+d.Why, expected, todo)
	case d.Contents == UndecidedData:
		p.Checks.Fail(DataCheck, "", dir+
			" has an instance that may have user data: it is a standby, or was not shut down cleanly", expected, todo)
	default:
		p.Checks.Fail(DataCheck, "", dir+" has an instance with user data, or files that are not PostgreSQL's",
			expected, todo)
	}
	return nil
}

// moveDataAway returns the steps that empty the data directory without a running instance in it.
func (p *joinPlanner) moveDataAway() string {
	if p.IsAdmitted() || p.isActive() {
		return diagnosis.MoveDataAway(p.Node, p.Layout.DataDir)
	}
	return "stop PostgreSQL if it runs, then move all that is in " + p.Layout.DataDir +
		" away, and leave the empty directory"
}

// checkPlaces checks that this node has room for the primary's data and configuration, and the files that it names.
func (p *joinPlanner) checkPlaces(ctx context.Context) error {
	l, s := p.Layout, p.source
	dirs := slices.Concat([]string{l.DataDir, l.User.Home, filepath.Dir(l.ConfigFile), filepath.Dir(l.HBAFile)},
		s.tablespaces)
	p.checkCopies()
	p.checkTablespaces()
	if err := p.checkVolumes(); err != nil {
		return err
	}
	if own, err := p.DB.Settings(ctx, "data_directory"); err == nil &&
		filepath.Clean(own["data_directory"]) != filepath.Clean(l.DataDir) {
		p.refuseOtherInstance()
	}
	p.checkTLSFiles(ctx)
	if err := p.checkWritable(ctx, slices.Compact(slices.Sorted(slices.Values(dirs)))...); err != nil {
		return err
	}
	checkSource := p.checkSourceFiles
	if p.o.FromBackup {
		checkSource = p.chooseBackup
	}
	if err := checkSource(ctx); err != nil {
		return err
	}
	return p.checkRoom(ctx)
}

// checkTablespaces checks that the directories of the primary's tablespaces hold nothing that has to stay.
func (p *joinPlanner) checkTablespaces() {
	left, _ := p.interruptedFilling()
	for _, dir := range p.source.tablespaces {
		names, err := p.list(dir)
		if slices.Contains(left.Tablespaces, dir) || p.o.DiscardData && p.isOwnTablespace(dir) {
			names = slices.DeleteFunc(names, p.isTablespaceEntry)
		}
		if err != nil || len(names) > 0 {
			p.Checks.Fail(DataCheck, "", dir+" is not empty, or cannot be read",
				"an empty directory for that tablespace of "+p.source.node,
				"if that directory is meant for PostgreSQL alone, move its files away; otherwise move the tablespace "+
					"on "+p.source.node)
		}
	}
}

// checkVolumes looks for parts of the data directory that are on other volumes, which a base backup does not keep.
func (p *joinPlanner) checkVolumes() error {
	var dir, walDir string
	_ = p.AsUser(func() error {
		dir = safefile.Resolve(p.Layout.DataDir)
		walDir, _ = os.Readlink(filepath.Join(dir, "pg_wal"))
		return nil
	})
	if walDir != "" {
		report := p.Checks.Warn
		if p.o.Rebuild { // no person reads a warning
			report = p.Checks.Fail
		}
		report(DataCheck, "", "pg_wal is a link to "+walDir+", and the clone has its WAL in the data directory",
			"disk space for the WAL there",
			"to keep the link: clone by hand with pg_basebackup --waldir, create standby.signal, and run pgsqlms "+
				"join then")
	}
	mounts, err := volumes.Mounted("/proc")
	for _, point := range mounts {
		if volumes.IsBelow(point, dir) {
			p.Checks.Fail(DataCheck, "", point+" is a mount point inside the data directory",
				"none: pg_basebackup needs an empty directory", "mount that volume elsewhere")
		}
	}
	return err
}

// isOwnTablespace reports whether a directory is a tablespace of the instance that is removed.
func (p *joinPlanner) isOwnTablespace(dir string) (own bool) {
	links := filepath.Join(p.Layout.DataDir, "pg_tblspc")
	names, _ := p.list(links)
	_ = p.AsUser(func() error {
		own = slices.ContainsFunc(names, func(name string) bool {
			target, _ := os.Readlink(filepath.Join(links, name))
			return target == dir
		})
		return nil
	})
	return own
}

// checkRoom compares the primary's size with the free space. Too little is an error only if that is certain.
func (p *joinPlanner) checkRoom(ctx context.Context) error {
	s := p.source
	size, err := p.DB.AskSize(ctx, s.sql)
	if err != nil {
		return fmt.Errorf("the size of the data on %s: %w", s.node, err)
	}
	p.Checks.Pass(checkPrimary, "",
		fmt.Sprintf("%s, with PostgreSQL %d and %s of data", s.node, p.Layout.Major, console.Bytes(size)))
	free, err := p.freeSpace(p.Layout.DataDir)
	if err != nil || free > size {
		return err
	}
	report := p.Checks.Fail
	if len(s.tablespaces) > 0 || p.Data.Contents != NoData && p.Data.Contents != UnusedData {
		report = p.Checks.Warn
	}
	report("free space", "", console.Bytes(free)+" for "+p.Layout.DataDir, "more than "+console.Bytes(size),
		"free disk space")
	return nil
}

// clone appends the steps that replace the node's instance by a copy of the primary.
func (p *joinPlanner) clone(ctx context.Context) error {
	p.keepPacemakerOff()
	if err := p.Run(ctx, p.prepareNode, p.Host().TakeFromService); err != nil {
		return err
	}
	if p.IsDebian() && p.Data.IsVacant() {
		p.AddEdit(p.Host().ManualStartEdit())
	}
	listened := p.clonesListening(ctx)
	p.addConfigurationCopy()
	p.addBaseBackup()
	edits := p.ownEdits(p.source.config.hba(), listened...)
	if auto, read := p.source.config.files[p.source.config.roots.AutoConfig]; len(listened) > 0 &&
		(!read || conftext.Sets(auto, listenSetting)) {
		edits = append(edits, p.ResetEdit(listenSetting))
	}
	for _, e := range edits {
		p.AddLateEdit(e)
	}
	p.compareClone(edits)
	if p.source.config.files != nil {
		p.hba().CheckRuleOrder(plan.Edited{Files: p.afterClone(), Edits: edits}, false)
	}
	return nil
}

// filler is a way to fill the empty data directory.
type filler struct {
	text, byHand string
	verify       func(context.Context) error // runs just before the old contents are removed
	fill         func(context.Context, newdata.Progress) error
}

// primaryFiller fills the data directory with pg_basebackup.
func (p *joinPlanner) primaryFiller() filler {
	l, s, params := p.Layout, p.source, ParametersOf(p.Primitive.Params)
	clone := newdata.Clone{
		From: s.at, Fast: true, MaxRate: *cmp.Or(p.o.MaxRate, &params.CloneMaxRate), Stall: stallWait,
	}
	return filler{
		text: "clone " + s.node + " into " + l.DataDir + " with pg_basebackup" + console.RateLimit(clone.MaxRate),
		byHand: plan.ByHand(runner.Cmd{Path: l.Program("pg_basebackup"), User: &l.User, Args: slices.Concat(
			[]string{"-D", l.DataDir, "-h", s.node, "-p", l.PortText(), "-U", p.login.user}, clone.Options(),
			[]string{"--label=" + datadir.OwnLabel})}),
		verify: func(ctx context.Context) error { return p.verifySource(ctx, clone) },
		fill: func(ctx context.Context, progress newdata.Progress) error {
			clone.Told = progress
			return newdata.Of(p.DB).Clone(ctx, clone)
		},
	}
}

// addBaseBackup appends the step that removes the old contents and puts the cluster's data there.
func (p *joinPlanner) addBaseBackup() {
	l, s, by := p.Layout, p.source, p.primaryFiller()
	if p.o.FromBackup {
		by = p.backupFiller()
	}
	reset := p.ResetEdit(ConninfoSetting, "primary_slot_name") // they are the primary's
	f := filling{DataDir: l.DataDir, System: s.report.System, Tablespaces: s.tablespaces}
	signal := runner.Cmd{
		Path: "touch", Args: []string{filepath.Join(l.DataDir, datadir.StandbySignalFile)}, User: &l.User,
	}
	if p.Data.Contents != NoData {
		by.text += "; all files in that directory are deleted first"
	}
	p.Steps = append(p.Steps, plan.Step{
		Text: by.text,
		ByHand: strings.Join([]string{p.emptyByHand(f), by.byHand, plan.ByHand(signal), copyLinkedByHand, reset.Shown},
			"\n"),
		Do: func(ctx context.Context, progress newdata.Progress) error {
			if err := p.checkStillDisposable(ctx); err != nil {
				return err
			}
			if err := errors.Join(by.verify(ctx), p.checkStillOrdered(ctx)); err != nil {
				return err
			}
			if err := p.renewChanges(); err != nil {
				return err
			}
			return p.refill(f, func() error {
				if err := by.fill(ctx, progress); err != nil {
					return err
				}
				return errors.Join(p.DB.SetStandby(ctx), p.copyLinked(), p.Apply(reset), p.markUncompared())
			})
		},
	})
}

// checkStillDisposable looks at the data again just before they are removed, since a client may have written until the
// stop.
func (p *joinPlanner) checkStillDisposable(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, plan.StepWait)
	defer cancel()
	processes, err := p.DB.Processes()
	if err == nil && processes.Running() {
		err = host.ErrStillRuns
	}
	if err != nil {
		return err
	}
	now, err := p.readData(ctx)
	if err != nil || p.o.DiscardData || now.IsVacant() {
		return err
	}
	if now.Contents == UnusedData {
		if err = p.checkUntouched(ctx, now); err == nil {
			return nil
		}
	}
	return errors.Join(fmt.Errorf("%s may have got user data since the plan was made, and was not removed",
		shell.Word(p.Layout.DataDir)), err)
}
