package setup

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"pgsqlms/internal/console"
	"pgsqlms/internal/pg/conftext"
	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/shell"
)

// edit is a change to one file.
type edit struct {
	text   string // what it is for, as a step says it
	path   string
	root   bool        // the file is root's, and not the system user's
	mode   fs.FileMode // of a new file
	shown  string      // the change for a person to make
	change func(old string) (string, error)
}

func showBlock(path string, block conftext.Block, place conftext.Place, lines []string) string {
	where := map[conftext.Place]string{conftext.Top: "top", conftext.Bottom: "end"}[place]
	return "# at the " + where + " of " + shell.Word(path) + ":\n" + block.Text(lines)
}

// fileEdit returns the edit that writes a whole file of root's.
func fileEdit(text, path, content string) edit {
	shown := "mkdir -p " + shell.Word(filepath.Dir(path)) + "\ncat > " + shell.Word(path) + " " + shell.Input(content)
	return edit{text: text, path: path, root: true, mode: 0o644, shown: shown, change: func(string) (string, error) { return content, nil }}
}

// userFileEdit is fileEdit for a file of the system user's.
func (b *builder) userFileEdit(text, path, content string) edit {
	e, user := fileEdit(text, path, content), b.layout.User.Name
	e.root, e.shown = false, shell.As(user, "mkdir", "-p", filepath.Dir(path))+"\n"+shell.As(user, "tee", path)+" "+shell.Input(content)
	return e
}

// addEdit appends the step for an edit, unless the file has it already. It reports whether it has added one.
func (b *builder) addEdit(e edit) bool {
	old, err := b.read(e)
	changed := old
	if err == nil {
		changed, err = e.change(old)
	}
	if err != nil {
		b.refuse("files", e.path+": "+console.FirstLine(err), "a file that can be changed", "correct that file")
	}
	if err != nil || changed == old {
		return false
	}
	if !e.root && b.belongsToAnother(e.path) {
		b.warn("files", e.path+" belongs to another user, and will belong to "+b.layout.User.Name, "a file of "+b.layout.User.Name,
			"to keep its owner, make the change by hand, as --dry-run shows it")
	}
	b.addLateEdit(e)
	return true
}

// belongsToAnother reports whether a file exists, and is not the system user's.
func (b *builder) belongsToAnother(path string) bool {
	var status syscall.Stat_t
	return b.asUser(func() error { return syscall.Stat(path, &status) }) == nil && status.Uid != b.layout.User.UID
}

// addLateEdit appends the step for an edit of a file that an earlier step creates.
func (b *builder) addLateEdit(e edit) {
	b.add(e.text+": "+e.path, e.shown, func(context.Context) error { return b.apply(e) })
}

func (b *builder) asOwner(e edit, do func() error) error {
	if e.root {
		return do()
	}
	return b.asUser(do)
}

// read returns the text of an edit's file; empty if it is missing.
func (b *builder) read(e edit) (text string, err error) {
	err = b.asOwner(e, func() error {
		content, err := safefile.Read(safefile.Resolve(e.path), safefile.MaxLarge)
		text = string(content)
		return err
	})
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	return text, err
}

// apply makes an edit to the file as it is now.
func (b *builder) apply(e edit) error {
	old, err := b.read(e)
	if err != nil {
		return err
	}
	changed, err := e.change(old)
	if err != nil || changed == old {
		return err
	}
	dirMode := map[bool]fs.FileMode{true: 0o755, false: 0o700}[e.root] // the system user's will hold copies of the primary's files
	return b.asOwner(e, func() error {
		if err := os.MkdirAll(filepath.Dir(e.path), dirMode); err != nil {
			return err
		}
		return safefile.Replace(safefile.Resolve(e.path), changed, e.mode)
	})
}
