package setup

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"pgsqlms/internal/commands/setup/plan"
	"pgsqlms/internal/pg/newdata"
	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/pg/volumes"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/sys/runner"
	"pgsqlms/internal/text/console"
)

const checkBackup = "backup"

// chooseBackup finds the repository that the primary's restore_command reads, and checks that it has a backup.
func (p *joinPlanner) chooseBackup(ctx context.Context) error {
	s := &p.source
	if s.config.files == nil { // the backup's own configuration is of another day, and its tool has edited it
		p.Checks.Fail(checkBackup, "", "the configuration of "+s.node+" cannot be read, and a backup has an older one",
			"the right to read it", p.connectionToDo(s.config.unread)+"; or leave --from-backup out")
		return nil
	}
	loaded, err := s.config.load()
	if err != nil {
		return err
	}
	if p.backup, err = newdata.BackupOf(loaded.Settings["restore_command"].Value); err != nil {
		p.Checks.Fail(checkBackup, "", "restore_command on "+s.node+": "+console.FirstLine(err),
			newdata.BackupCommands, newdata.NoBackupToDo)
		return nil
	}
	p.backup.System = s.report.System
	for _, name := range tlsFileSettings {
		if file := p.tlsFiles()[name]; file != "" && volumes.IsBelow(file, p.Layout.DataDir) {
			p.Checks.Warn(checkBackup, "", file+" is restored as it was at the backup", "the file that "+s.node+" has",
				"if it has changed since: take a new backup first")
		}
	}
	if _, needsVariables := s.config.files[s.config.environmentFile()]; needsVariables {
		return nil // the tool can be asked only once that file is copied
	}
	if err := newdata.Of(p.DB).FindBackup(ctx, p.backup); err != nil {
		p.Checks.Fail(checkBackup, "", console.FirstLine(err), "a backup of this cluster that this node can read",
			"set "+p.backup.Tool+" up here with the configuration and keys that "+s.node+" has, and take a backup if "+
				"this cluster has none; or leave --from-backup out")
		return nil
	}
	p.Checks.Pass(checkBackup, "", p.backup.Tool+" has a backup")
	return nil
}

// backupFiller fills the data directory from the last backup. The WAL since then comes from the archive.
func (p *joinPlanner) backupFiller() filler {
	data, l := newdata.Of(p.DB), p.Layout
	program, args := p.backup.RestoreCommand(l.DataDir, l.User.Name, p.Node)
	return filler{
		text: "restore the last backup of " + p.backup.Tool + " into " + l.DataDir + ", with the configuration of " +
			p.source.node,
		byHand: plan.ByHand(runner.Cmd{Path: program, Args: args, User: &l.User}) +
			"\n# replace the configuration files in the data directory by those of " + p.source.node,
		verify: func(ctx context.Context) error { return data.FindBackup(ctx, p.backup) },
		fill: func(ctx context.Context, _ newdata.Progress) error {
			if err := data.Restore(ctx, p.backup, p.Node, stallWait); err != nil {
				return err
			}
			return errors.Join(p.checkRestored(ctx), p.AsUser(p.removeRestoredConfiguration))
		},
	}
}

// checkRestored returns an error unless the restored data are this cluster's, and can follow its primary.
func (p *joinPlanner) checkRestored(ctx context.Context) error {
	const todo = "; take a new backup, or leave --from-backup out"
	control, err := p.DB.Control(ctx)
	if err != nil {
		return err
	}
	if ours := p.source.report.System; control.SystemIdentifier != ours {
		return fmt.Errorf("the last backup of %s has the system identifier %s, expected %s as on %s"+todo,
			p.backup.Tool, control.SystemIdentifier, ours, p.source.node)
	}
	at := wal.Position{Timeline: control.Timeline, LSN: control.Checkpoint}
	if record, err := p.PromotionRecord(); err == nil && isAbandoned(at, record.History) {
		return fmt.Errorf("the last backup of %s is from %s on timeline %d, which the cluster has given up, as by a "+
			"restore"+todo, p.backup.Tool, at.LSN, at.Timeline)
	}
	return nil
}

// isAbandoned reports whether a position is known to lie off a history, which may lack its oldest timelines.
func isAbandoned(at wal.Position, h wal.History) bool {
	return !h.Contains(at) &&
		slices.ContainsFunc(h.Ancestors, func(a wal.Ancestor) bool { return a.Timeline <= at.Timeline })
}

// removeRestoredConfiguration removes the backup's configuration, so that copyLinked writes the primary's. Barman turns
// archive_command off in it, and pgBackRest adds a restore_command of its own. It runs as the system user.
func (p *joinPlanner) removeRestoredConfiguration() (err error) {
	s := p.source
	outside := func(path string) bool { return !volumes.IsBelow(path, p.Layout.DataDir) }
	var paths []string
	for _, path := range append(s.config.files.paths(), s.config.roots.AutoConfig) {
		inData := filepath.Join(p.Layout.DataDir, filepath.Base(path)) // where Barman puts a file from elsewhere
		paths = append(paths, path, inData, inData+".origin")
	}
	for _, dir := range slices.DeleteFunc(slices.Clone(s.directories), outside) {
		names, _ := safefile.ListNames(dir) // the backup may be older than the directory
		for _, name := range names {
			if strings.HasSuffix(name, ".conf") {
				paths = append(paths, filepath.Join(dir, name))
			}
		}
	}
	for _, path := range slices.DeleteFunc(paths, outside) {
		err = errors.Join(err, safefile.RemoveDurably(path))
	}
	return err
}
