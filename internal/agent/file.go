package agent

import (
	"encoding/json"
	"path/filepath"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/past"
)

// file is one that an action leaves for later ones on this node. It lies in resource-agents' run-time directory, which does
// not survive a reboot.
type file struct {
	files system.Files
	path  string
}

// path is that of the resource's file with this ending.
func (d *runFiles) path(ending string) string {
	return filepath.Join(d.runDir, "pgsqlms-"+past.FileName(d.req.Instance)+ending)
}

// name returns the directory of these files.
func (d *runFiles) name() string { return d.runDir }

// file returns the resource's file with this ending.
func (d *runFiles) file(ending string) file { return file{d.host, d.path(ending)} }

// read fills in what stands in the file.
func (f file) read(into any) error {
	data, err := f.files.ReadFile(f.path)
	if err != nil {
		return err
	}
	return json.Unmarshal(data, into)
}

func (f file) replace(content any) error {
	data, err := json.Marshal(content)
	if err != nil {
		return err
	}
	return f.files.ReplaceFile(f.path, data)
}

// overwrite writes into the file that is there: a full file system has no room for another one.
func (f file) overwrite(content any) error {
	data, err := json.Marshal(content)
	if err != nil {
		return err
	}
	return f.files.OverwriteFile(f.path, data)
}

func (f file) remove() { _ = f.files.Remove(f.path) }
