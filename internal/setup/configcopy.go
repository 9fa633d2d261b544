package setup

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/conftext"
	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/shell"
)

const (
	// keptSuffix is appended to the name of a configuration file of this node that a copy replaces.
	keptSuffix = ".before-pgsqlms"

	// copyMode is the mode of each copy. SQL does not tell who may read a file on the primary, and any of them may hold a secret.
	copyMode fs.FileMode = 0o600
)

// has reports whether this node has one of the primary's files with the same content.
func (p *joinPlanner) has(f pg.ConfigurationFile) bool {
	own, err := p.read(edit{path: f.Path})
	return err == nil && own == f.Content && exists(p.layout.User, f.Path)
}

// checkCopies checks that each of the primary's files can be written here, unless the node has it already.
func (p *joinPlanner) checkCopies() {
	user := p.layout.User.Name
	for _, f := range p.source.files {
		isEdited := f.Path == p.layout.ConfigFile || f.Path == p.layout.HBAFile // checkPlaces has their directories
		if dir := filepath.Dir(f.Path); !isEdited && !p.has(f) && p.mayWrite(dir) != nil {
			p.refuse("files", fmt.Sprintf("%s is missing here or differs from that of %s, and %s cannot write to %s", f.Path, p.source.node, user, dir),
				"the same file on every node", "install that file here as it is on "+p.source.node)
		}
	}
}

// addConfigurationCopy appends the step that copies the configuration files which a base backup lacks.
func (p *joinPlanner) addConfigurationCopy() {
	if len(p.source.files) == 0 {
		return
	}
	var paths, script []string
	for _, f := range p.source.files {
		paths = append(paths, f.Path)
		script = append(script, fmt.Sprintf("# copy %s from %s with mode %04o, and keep the file of this node as %s",
			shell.Word(f.Path), p.source.node, copyMode, shell.Word(filepath.Base(f.Path)+keptSuffix)))
	}
	if p.isDebian() {
		script = append(script, shell.As(p.layout.User.Name, "ln", "-sT", p.layout.DataDir, p.dataLink()))
	}
	p.add("copy from "+p.source.node+": "+strings.Join(paths, ", "), strings.Join(script, "\n"), func(context.Context) error {
		for _, f := range p.source.files {
			if err := p.copyConfiguration(f); err != nil {
				return err
			}
		}
		return p.linkData()
	})
}

func (p *joinPlanner) dataLink() string {
	return filepath.Join(filepath.Dir(p.layout.ConfigFile), "pgdata")
}

// linkData creates the link by which Debian's psql finds the instance for a user who cannot read postgresql.conf. Without the link,
// it fails for that user (cluster_data_directory in PgCommon.pm).
func (p *joinPlanner) linkData() error {
	if !p.isDebian() || exists(p.layout.User, p.dataLink()) {
		return nil
	}
	return p.asUser(func() error { return os.Symlink(p.layout.DataDir, p.dataLink()) })
}

// copyConfiguration writes one of the primary's files, and creates what that includes. The primary has sent every included file
// that has a setting in it.
func (p *joinPlanner) copyConfiguration(f pg.ConfigurationFile) error {
	if err := p.createIncluded(f); err != nil {
		return err
	}
	if p.has(f) {
		err := p.asUser(func() error { return os.Chmod(f.Path, copyMode) })
		if errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.EROFS) { // the administrator has installed it
			return nil
		}
		return err
	}
	old, err := p.read(edit{path: f.Path})
	if kept := f.Path + keptSuffix; err == nil && old != "" && !exists(p.layout.User, kept) {
		err = p.writeCopy(kept, old)
	}
	if err != nil {
		return err
	}
	return p.writeCopy(f.Path, f.Content)
}

// createIncluded creates the missing files and directories that a file includes.
func (p *joinPlanner) createIncluded(f pg.ConfigurationFile) (err error) {
	files, dirs := conftext.Includes(f.Content)
	inPlace := func(path string) string {
		if filepath.IsAbs(path) {
			return path
		}
		return filepath.Join(filepath.Dir(f.Path), path)
	}
	for _, dir := range dirs {
		if !isBelow(inPlace(dir), p.layout.DataDir) {
			err = errors.Join(err, p.asUser(func() error { return os.MkdirAll(inPlace(dir), 0o700) }))
		}
	}
	for _, file := range files {
		if !isBelow(inPlace(file), p.layout.DataDir) && !exists(p.layout.User, inPlace(file)) {
			err = errors.Join(err, p.writeCopy(inPlace(file), "\n"))
		}
	}
	return err
}

// writeCopy writes a file that only the system user can read, whatever the mode of the one that it replaces.
func (p *joinPlanner) writeCopy(path, content string) error {
	return p.asUser(func() error {
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			return err
		}
		return safefile.ReplaceWithMode(safefile.Resolve(path), content, copyMode)
	})
}
