package setup

import (
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"

	"pgsqlms/internal/commands/setup/plan"
	"pgsqlms/internal/pg/blocks"
	"pgsqlms/internal/pg/conftext"
	"pgsqlms/internal/store/recordfile"
	"pgsqlms/internal/text/console"
)

func (p *Planner) BlockCopyFile() plan.Edit {
	return plan.Edit{Path: filepath.Join(p.Root, recordfile.DefaultDir, p.Resource+".blocks"), Root: true, Mode: 0o600}
}

// LastBlocks returns the copy of this instance's blocks; an empty one if there is none.
func (p *Planner) LastBlocks() (c blocks.Copy) {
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
		return blocks.Copy{}
	}
	return c
}

// CopyBlocks stores the blocks as the files have them. While the block for the nodes is absent, its lines stay in the
// copy, together with the rules that were outside it.
func (p *Planner) CopyBlocks() error {
	others, err := p.hba().RulesOutsideBlocks()
	l, file := p.Layout, p.BlockCopyFile()
	config, configErr := p.Disk().Read(l.ConfigFile)
	rules, rulesErr := p.Disk().Read(l.HBAFile)
	err = errors.Join(err, configErr, rulesErr)
	settings, _ := conftext.Cluster.Find(config) // the edit of a block reports broken marks
	nodes, _ := conftext.Cluster.Find(rules)
	file.Change = func(old string) (string, error) {
		var last blocks.Copy
		if json.Unmarshal([]byte(old), &last) != nil || last.DataDir != l.DataDir {
			last = blocks.Copy{}
		}
		c := blocks.Copy{DataDir: l.DataDir, Settings: settings.Lines, RulesCopy: last.After(rules)}
		c.OtherRules = blocks.BriefsOf(others)
		if len(last.Nodes) > 0 && !nodes.Exists {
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
