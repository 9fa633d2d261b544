package blocks

import (
	"encoding/json"
	"errors"
	"path/filepath"

	"pgsqlms/internal/pg/conftext"
)

// KeepSize is the wal_keep_size that init and join write, and KeepBytes is the same in bytes.
const (
	KeepSize  = "1GB"
	KeepBytes = 1 << 30
)

// Copy holds the lines of the blocks as the files last had them. The administrator may have put secrets there. Users
// have stored it, so the keys never change.
type Copy struct {
	DataDir  string   `json:"data_directory"`
	Settings []string `json:"settings,omitempty"`

	// Overridden are the administrator's values that gave way to those lines. Only a value that has been set since can
	// be meant to replace one.
	Overridden map[string]string `json:"overridden,omitempty"`

	// Listened is the administrator's last listen_addresses with which the cluster worked, if the block had none.
	Listened string `json:"listen_addresses,omitempty"`

	RulesCopy
}

// Decode returns the copy in a file's text. It is empty if the text is, or if it is that of another data directory.
func Decode(text, dataDir string) (c Copy, err error) {
	if text != "" {
		err = json.Unmarshal([]byte(text), &c)
	}
	if err != nil || c.DataDir != dataDir {
		c = Copy{}
	}
	return c, err
}

// ValueOf returns the block's value for a setting; empty if it has none.
func (c Copy) ValueOf(name string) string { return conftext.ValueIn(c.Settings, name) }

// Encode returns the text of the file.
func (c Copy) Encode() string {
	text, _ := json.MarshalIndent(c, "", "  ") // strings have no error
	return string(text) + "\n"
}

// Renewed returns the copy of the blocks that a node's files have now. It keeps what c has of a lost block.
func (c Copy) Renewed(files conftext.Files, roots conftext.Roots, node string) (Copy, error) {
	config, configErr := readConfig(files, roots)
	rules, rulesErr := c.renewed(files, roots)
	c = c.withSettingsOf(config, node)
	c.RulesCopy = rules
	return c, errors.Join(configErr, rulesErr)
}

// withoutBlocks are files of which one has empty blocks.
type withoutBlocks struct {
	conftext.Files
	path string
}

func (w withoutBlocks) Read(path string) (string, error) {
	text, err := w.Files.Read(path)
	if path != filepath.Clean(w.path) {
		return text, err
	}
	for _, block := range []conftext.Block{conftext.Cluster, conftext.Clients, conftext.Managed} {
		if found, _ := block.Find(text); found.Exists {
			text = found.Replace(nil, conftext.Top)
		}
	}
	return text, err
}
