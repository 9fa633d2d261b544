package setup

import (
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"

	"pgsqlms/internal/console"
	"pgsqlms/internal/pg/conftext"
	"pgsqlms/internal/recordfile"
)

// blockCopy holds the lines of the blocks as the last run has left them, so that the next one can restore them after a
// configuration tool has overwritten a file. The administrator may have put secrets there.
type blockCopy struct {
	DataDir  string   `json:"data_directory"`
	Settings []string `json:"settings,omitempty"`
	rulesCopy
}

// rulesCopy holds the lines of the blocks of pg_hba.conf as the last run has left them.
type rulesCopy struct {
	Nodes   []string `json:"nodes,omitempty"`
	Clients []string `json:"clients,omitempty"`

	// OtherRules are the rules outside the blocks, in brief. Only a rule that has appeared since can be meant to replace a block.
	OtherRules []string `json:"other_rules,omitempty"`
}

func (p *planner) blockCopyFile() edit {
	return edit{path: filepath.Join(p.Root, recordfile.DefaultDir, p.Resource+".blocks"), root: true, mode: 0o600}
}

// lastBlocks returns the copy of this instance's blocks; an empty one if there is none.
func (p *planner) lastBlocks() (c blockCopy) {
	file := p.blockCopyFile()
	text, err := p.read(file)
	if text != "" {
		err = json.Unmarshal([]byte(text), &c)
	}
	if err != nil {
		p.warn("files", file.path+" cannot be read, and is replaced: "+console.FirstLine(err), "a copy of the blocks that init and join have written", "")
	}
	if err != nil || c.DataDir != p.layout.DataDir {
		return blockCopy{}
	}
	return c
}

// copyBlocks stores the blocks as the files have them. While the block for the nodes is absent, its lines stay in the copy, together
// with the rules that were outside it.
func (p *planner) copyBlocks() error {
	others, err := p.hba().rulesOutsideBlocks()
	linesIn := func(block conftext.Block, path string) []string {
		text, unread := p.disk().Read(path)
		found, _ := block.Find(text) // the edit of that block reports broken marks
		err = errors.Join(err, unread)
		return found.Lines
	}
	l, file := p.layout, p.blockCopyFile()
	c := blockCopy{
		DataDir: l.DataDir, Settings: linesIn(conftext.Cluster, l.ConfigFile),
		rulesCopy: rulesCopy{Nodes: linesIn(conftext.Cluster, l.HBAFile), Clients: linesIn(conftext.Clients, l.HBAFile), OtherRules: briefsOf(others)},
	}
	rules, _ := conftext.Cluster.Find(p.hba().ownHBA().text)
	file.change = func(old string) (string, error) {
		var last blockCopy
		if json.Unmarshal([]byte(old), &last) == nil && last.DataDir == c.DataDir && len(last.Nodes) > 0 && !rules.Exists {
			c.Nodes, c.OtherRules = last.Nodes, last.OtherRules
		}
		text, wrong := json.MarshalIndent(c, "", "  ")
		return string(text) + "\n", errors.Join(err, wrong)
	}
	if err := p.apply(file); err != nil {
		return fmt.Errorf("the copy of the blocks in %s: %w", file.path, err)
	}
	return nil
}

// rulesOutsideBlocks returns the administrator's own rules.
func (h hbaEditor) rulesOutsideBlocks() ([]conftext.Entry, error) {
	emptied := edit{path: h.layout.HBAFile, change: func(text string) (string, error) {
		for _, block := range []conftext.Block{conftext.Cluster, conftext.Clients} {
			if found, _ := block.Find(text); found.Exists {
				text = found.Replace(nil, conftext.Top)
			}
		}
		return text, nil
	}}
	loaded, err := conftext.Load(edited{Files: h.disk(), edits: []edit{emptied}}, conftext.Roots{HBA: h.layout.HBAFile})
	return loaded.Rules, err
}
