package setup

import (
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"

	"pgsqlms/internal/console"
	"pgsqlms/internal/pg/conftext"
	"pgsqlms/internal/recordfile"
	"pgsqlms/internal/setup/hba"
	"pgsqlms/internal/setup/plan"
)

// BlockCopy holds the lines of the blocks as the last run has left them, so that the next one can restore them after a
// configuration tool has overwritten a file. The administrator may have put secrets there.
type BlockCopy struct {
	DataDir  string   `json:"data_directory"`
	Settings []string `json:"settings,omitempty"`
	hba.RulesCopy
}

func (p *Planner) BlockCopyFile() plan.Edit {
	return plan.Edit{Path: filepath.Join(p.Root, recordfile.DefaultDir, p.Resource+".blocks"), Root: true, Mode: 0o600}
}

// lastBlocks returns the copy of this instance's blocks; an empty one if there is none.
func (p *Planner) lastBlocks() (c BlockCopy) {
	file := p.BlockCopyFile()
	text, err := p.Read(file)
	if text != "" {
		err = json.Unmarshal([]byte(text), &c)
	}
	if err != nil {
		p.Checks.Warn("files", "", file.Path+" cannot be read, and is replaced: "+console.FirstLine(err),
			"a copy of the blocks that init and join have written", "")
	}
	if err != nil || c.DataDir != p.Layout.DataDir {
		return BlockCopy{}
	}
	return c
}

// CopyBlocks stores the blocks as the files have them. While the block for the nodes is absent, its lines stay in the
// copy, together with the rules that were outside it.
func (p *Planner) CopyBlocks() error {
	others, err := p.hba().RulesOutsideBlocks()
	linesIn := func(block conftext.Block, path string) []string {
		text, unread := p.Disk().Read(path)
		found, _ := block.Find(text) // the edit of that block reports broken marks
		err = errors.Join(err, unread)
		return found.Lines
	}
	l, file := p.Layout, p.BlockCopyFile()
	c := BlockCopy{
		DataDir: l.DataDir, Settings: linesIn(conftext.Cluster, l.ConfigFile),
		RulesCopy: hba.RulesCopy{
			Nodes: linesIn(conftext.Cluster, l.HBAFile), Clients: linesIn(conftext.Clients, l.HBAFile),
			OtherRules: hba.BriefsOf(others),
		},
	}
	rules, _ := conftext.Cluster.Find(p.hba().Current().Text)
	file.Change = func(old string) (string, error) {
		var last BlockCopy
		if json.Unmarshal([]byte(old), &last) == nil && last.DataDir == c.DataDir && len(last.Nodes) > 0 &&
			!rules.Exists {
			c.Nodes, c.OtherRules = last.Nodes, last.OtherRules
		}
		text, wrong := json.MarshalIndent(c, "", "  ")
		return string(text) + "\n", errors.Join(err, wrong)
	}
	if err := p.Apply(file); err != nil {
		return fmt.Errorf("the copy of the blocks in %s: %w", file.Path, err)
	}
	return nil
}
