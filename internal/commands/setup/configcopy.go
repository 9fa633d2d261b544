package setup

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"pgsqlms/internal/commands/setup/local"
	"pgsqlms/internal/commands/setup/plan"
	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/pg/volumes"
	"pgsqlms/internal/text/shell"
)

const (
	// keptSuffix is appended to the name of a configuration file of this node that a copy replaces.
	keptSuffix = ".before-pgsqlms"

	// copyMode is the mode of each copy. SQL does not tell who may read a file on the primary, and any of them may hold
	// a secret.
	copyMode fs.FileMode = 0o600
)

// has reports whether this node has one of the primary's files with the same content.
func (p *joinPlanner) has(path string) bool {
	own, err := p.Disk().Read(path)
	return err == nil && own == p.source.config.files[path]
}

// outsideData returns those of the paths that no base backup has.
func (p *joinPlanner) outsideData(paths []string) []string {
	return slices.DeleteFunc(slices.Clone(paths), func(path string) bool {
		return volumes.IsBelow(path, p.Layout.DataDir)
	})
}

// checkCopies checks that each of the primary's files and included directories can be written here, unless the node has
// it already.
func (p *joinPlanner) checkCopies() {
	user, node := p.Layout.User.Name, p.source.node
	for _, path := range p.outsideData(p.source.config.files.paths()) {
		dir := filepath.Dir(p.Disk().Resolve(path))
		switch _, err := p.Read(plan.Edit{Path: path}); {
		case err != nil:
			p.Checks.Fail("files", "", err.Error(), "a file that "+user+" can read, or none",
				"install that file here as it is on "+node)
		case p.mayWrite(dir) == nil:
		case path == p.Layout.ConfigFile || path == p.Layout.HBAFile:
			p.Checks.Fail("files", "", fmt.Sprintf("join has to change %s, and %s cannot write to %s", path, user, dir),
				"a directory of "+user, p.unwritableToDo(dir))
		case !p.has(path):
			p.Checks.Fail("files", "",
				fmt.Sprintf("%s is missing here or differs from that of %s, and %s cannot write to %s", path, node,
					user, dir),
				"the same file on every node", "install that file here as it is on "+node)
		}
	}
	for _, dir := range p.outsideData(p.source.directories) {
		if _, err := p.Disk().List(dir); err != nil && p.mayWrite(p.Disk().Resolve(dir)) != nil {
			p.Checks.Fail("files", "",
				fmt.Sprintf("the configuration includes the directory %s, which %s can neither read nor create here",
					dir, user),
				"the same directory on every node", "provide it here as it is on "+node)
		}
	}
}

// addConfigurationCopy appends the step that copies the configuration outside the data directory.
func (p *joinPlanner) addConfigurationCopy() {
	paths, dirs := p.outsideData(p.source.config.files.paths()), p.outsideData(p.source.directories)
	if len(paths) == 0 {
		return
	}
	var script []string
	for _, dir := range dirs {
		script = append(script, shell.As(p.Layout.User.Name, "mkdir", "-p", dir))
	}
	for _, path := range paths {
		script = append(script, fmt.Sprintf("# copy %s from %s with mode %04o, and keep the file of this node as %s",
			shell.Word(path), p.source.node, copyMode, shell.Word(filepath.Base(path)+keptSuffix)))
	}
	if p.IsDebian() {
		script = append(script, shell.As(p.Layout.User.Name, "ln", "-sT", p.Layout.DataDir, p.dataLink()))
	}
	p.Add("copy from "+p.source.node+": "+strings.Join(paths, ", "), strings.Join(script, "\n"),
		func(context.Context) error {
			return errors.Join(p.copyAll(dirs, paths), p.linkData())
		})
}

const copyLinkedByHand = "# copy the configuration files and directories that are links in the primary's data directory"

// copyLinked writes what is still missing after a base backup, which leaves out links (sendDir in basebackup.c).
func (p *joinPlanner) copyLinked() error {
	return p.copyAll(p.source.directories, slices.DeleteFunc(p.source.config.files.paths(), func(path string) bool {
		return local.Exists(p.Layout.User, path)
	}))
}

// copyAll creates directories, and writes files of the primary's.
func (p *joinPlanner) copyAll(dirs, paths []string) (err error) {
	for _, dir := range dirs {
		err = errors.Join(err, p.AsUser(func() error { return os.MkdirAll(safefile.Resolve(dir), 0o700) }))
	}
	for _, path := range paths {
		err = errors.Join(err, p.copyConfiguration(path))
	}
	return err
}

func (p *joinPlanner) dataLink() string {
	return filepath.Join(filepath.Dir(p.Layout.ConfigFile), "pgdata")
}

// linkData creates the link by which Debian's psql finds the instance for a user who cannot read postgresql.conf.
// Without the link, it fails for that user (cluster_data_directory in PgCommon.pm).
func (p *joinPlanner) linkData() error {
	if !p.IsDebian() || local.Exists(p.Layout.User, p.dataLink()) {
		return nil
	}
	return p.AsUser(func() error { return os.Symlink(p.Layout.DataDir, p.dataLink()) })
}

// copyConfiguration writes one of the primary's files.
func (p *joinPlanner) copyConfiguration(path string) error {
	if p.has(path) {
		err := p.AsUser(func() error { return os.Chmod(path, copyMode) })
		if errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.EROFS) { // the administrator has installed it
			return nil
		}
		return err
	}
	old, err := p.Read(plan.Edit{Path: path})
	if kept := path + keptSuffix; err == nil && old != "" && !local.Exists(p.Layout.User, kept) {
		err = p.writeCopy(kept, old)
	}
	if err != nil {
		return err
	}
	return p.writeCopy(path, p.source.config.files[path])
}

// writeCopy writes a file that only the system user can read, whatever the mode of the one that it replaces.
func (p *joinPlanner) writeCopy(path, content string) error {
	return p.AsUser(func() error {
		target := safefile.Resolve(path)
		if err := os.MkdirAll(filepath.Dir(target), 0o700); err != nil {
			return err
		}
		return safefile.ReplaceWithMode(target, content, copyMode)
	})
}
