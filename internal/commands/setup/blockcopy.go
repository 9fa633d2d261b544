package setup

import (
	"cmp"
	"fmt"
	"path/filepath"

	"pgsqlms/internal/commands/setup/plan"
	"pgsqlms/internal/pg/blocks"
	"pgsqlms/internal/pg/conftext"
	"pgsqlms/internal/store/recordfile"
	"pgsqlms/internal/text/console"
)

func (p *Planner) BlockCopyFile() plan.Edit {
	return plan.Edit{Path: filepath.Join(p.Root, recordfile.BlockCopy(nil, p.Resource)), Root: true, Mode: 0o600}
}

// LastBlocks returns the copy of this instance's blocks; an empty one if there is none.
func (p *Planner) LastBlocks() blocks.Copy {
	file := p.BlockCopyFile()
	text, readErr := p.Read(file)
	c, err := blocks.Decode(text, p.Layout.DataDir)
	if err := cmp.Or(readErr, err); err != nil {
		p.Checks.Warn("files", "", file.Path+" cannot be read, and is replaced: "+console.FirstLine(err),
			"a copy of the blocks that init and join have written", "")
	}
	return c
}

// CopyBlocks stores the blocks as the files have them.
func (p *Planner) CopyBlocks() error {
	l, file := p.Layout, p.BlockCopyFile()
	file.Change = func(old string) (string, error) {
		last, _ := blocks.Decode(old, l.DataDir) // LastBlocks reports a damaged file
		last.DataDir = l.DataDir
		c, err := last.Renewed(p.Disk(), conftext.Roots{Config: l.ConfigFile, HBA: l.HBAFile, Major: l.Major}, p.Node)
		return c.Encode(), err
	}
	if err := p.Apply(file); err != nil {
		return fmt.Errorf("the copy of the blocks in %s: %w", file.Path, err)
	}
	return nil
}
