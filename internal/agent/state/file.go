package state

import (
	"encoding/json"
	"path/filepath"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/store/journal"
)

// Dir names the files of one resource in the run-time directory.
type Dir struct {
	req    *action.Request
	host   system.Files
	runDir string
}

// NewDir returns the Dir of one action.
func NewDir(req *action.Request, host system.Files, runDir string) *Dir {
	return &Dir{req: req, host: host, runDir: runDir}
}

// Name returns the path of the directory.
func (d *Dir) Name() string { return d.runDir }

// Path returns the path of the resource's file with this suffix.
func (d *Dir) Path(suffix string) string {
	return filepath.Join(d.runDir, "pgsqlms-"+journal.FileName(d.req.Instance)+suffix)
}

// File is a JSON file that an action leaves for later ones on this node.
type File struct {
	files system.Files
	Path  string
}

// File returns the resource's file with this suffix.
func (d *Dir) File(suffix string) File { return File{d.host, d.Path(suffix)} }

// Read decodes the file's JSON.
func (f File) Read(into any) error {
	data, err := f.files.ReadFile(f.Path)
	if err != nil {
		return err
	}
	return json.Unmarshal(data, into)
}

// Replace writes the file atomically.
func (f File) Replace(content any) error {
	data, err := json.Marshal(content)
	if err != nil {
		return err
	}
	return f.files.ReplaceFile(f.Path, data)
}

// Overwrite writes into the existing file. That also works on a full file system, which has no room for a second one.
func (f File) Overwrite(content any) error {
	data, err := json.Marshal(content)
	if err != nil {
		return err
	}
	return f.files.OverwriteFile(f.Path, data)
}

// Remove deletes the file, if it can.
func (f File) Remove() { _ = f.files.Remove(f.Path) }
