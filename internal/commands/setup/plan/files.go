package plan

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"pgsqlms/internal/pg/conftext"
	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/sys/runner"
	"pgsqlms/internal/text/console"
	"pgsqlms/internal/text/shell"
)

// Edit is a change to one file.
type Edit struct {
	Text   string // what it is for, as a step says it
	Path   string
	Root   bool        // the file is root's, and not the system user's
	Mode   fs.FileMode // of a new file
	Shown  string      // the change for a person to make
	Change func(old string) (string, error)
}

func ShowBlock(path string, block conftext.Block, place conftext.Place, lines []string) string {
	where := map[conftext.Place]string{conftext.Top: "top", conftext.Bottom: "end"}[place]
	return "# at the " + where + " of " + shell.Word(path) + ":\n" + block.Text(lines)
}

// FileEdit returns the edit that writes a whole file of root's.
func FileEdit(text, path, content string) Edit {
	shown := "mkdir -p " + shell.Word(filepath.Dir(path)) + "\ncat > " + shell.Word(path) + " " + shell.Input(content)
	return Edit{
		Text: text, Path: path, Root: true, Mode: 0o644, Shown: shown,
		Change: func(string) (string, error) { return content, nil },
	}
}

// UserFileEdit is FileEdit for a file of the system user's.
func (b *Builder) UserFileEdit(text, path, content string) Edit {
	e, user := FileEdit(text, path, content), b.Layout.User.Name
	e.Root, e.Shown = false, shell.As(user, "mkdir", "-p", filepath.Dir(path))+"\n"+shell.As(user, "tee", path)+" "+
		shell.Input(content)
	return e
}

// AddEdit appends the step for an edit, unless the file has it already. It reports whether it has added one.
func (b *Builder) AddEdit(e Edit) bool {
	old, err := b.Read(e)
	changed := old
	if err == nil {
		changed, err = e.Change(old)
	}
	if err != nil {
		b.Checks.Fail("files", "", e.Path+": "+console.FirstLine(err), "a file that can be changed",
			"correct that file")
	}
	if err != nil || changed == old {
		return false
	}
	if !e.Root && b.belongsToAnother(e.Path) {
		b.Checks.Warn("files", "", e.Path+" belongs to another user, and will belong to "+b.Layout.User.Name,
			"a file of "+b.Layout.User.Name,
			"to keep its owner, make the change by hand, as --dry-run shows it")
	}
	b.AddLateEdit(e)
	return true
}

// belongsToAnother reports whether a file exists, and is not the system user's.
func (b *Builder) belongsToAnother(path string) bool {
	var status syscall.Stat_t
	return b.AsUser(func() error { return syscall.Stat(path, &status) }) == nil && status.Uid != b.Layout.User.UID
}

// AddLateEdit appends the step for an edit of a file that an earlier step creates.
func (b *Builder) AddLateEdit(e Edit) {
	b.Add(e.Text+": "+e.Path, e.Shown, func(context.Context) error { return b.Apply(e) })
}

// AddRemoval appends the step that deletes files of root's, in this order. A missing one is not an error.
func (b *Builder) AddRemoval(what string, paths ...string) {
	b.Add("delete "+what+": "+strings.Join(paths, ", "), "rm -f "+shell.Line(paths...), func(context.Context) error {
		for _, path := range paths {
			if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
				return err
			}
		}
		return nil
	})
}

func (b *Builder) asOwner(e Edit, do func() error) error {
	if e.Root {
		return do()
	}
	return b.AsUser(do)
}

// Read returns the text of an edit's file; empty if it is missing.
func (b *Builder) Read(e Edit) (text string, err error) {
	err = b.asOwner(e, func() error {
		content, err := safefile.Read(safefile.Resolve(e.Path), safefile.MaxLarge)
		text = string(content)
		return err
	})
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	return text, err
}

// Apply makes an edit to the file as it is now.
func (b *Builder) Apply(e Edit) error {
	old, err := b.Read(e)
	if err != nil {
		return err
	}
	changed, err := e.Change(old)
	if err != nil || changed == old {
		return err
	}
	// the system user's will hold copies of the primary's files
	dirMode := map[bool]fs.FileMode{true: 0o755, false: 0o700}[e.Root]
	return b.asOwner(e, func() error {
		if err := os.MkdirAll(filepath.Dir(e.Path), dirMode); err != nil {
			return err
		}
		return safefile.Replace(safefile.Resolve(e.Path), changed, e.Mode)
	})
}

func (b *Builder) AsUser(do func() error) error { return runner.AsUser(b.Layout.User, do) }

func (b *Builder) Disk() safefile.Disk { return safefile.Disk{User: b.Layout.User} }

// Edited are files as they will be after some edits.
type Edited struct {
	conftext.Files
	Edits []Edit
}

func (f Edited) Read(path string) (string, error) {
	text, err := f.Files.Read(path)
	for _, e := range f.Edits {
		if err == nil && filepath.Clean(e.Path) == path {
			text, err = e.Change(text)
		}
	}
	return text, err
}

// WarnOfLoss says that a file has lost its block, and what comes back. last is the copy of that block.
func (b *Builder) WarnOfLoss(path string, last []string) {
	found, todo := "it is restored as the last init or join has left it", "repeat any later change of yours"
	if len(last) == 0 {
		found, todo = "this node has no copy of it", "repeat any change of yours, and any --clients"
	}
	b.Checks.Warn("files", "", path+" lacks the block \""+string(conftext.Cluster)+"\"; "+found,
		"that your configuration tool keeps the block", todo)
}
