package state

import (
	"encoding/json"
	"path/filepath"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/past"
)

// Dir is the run-time directory, for one resource.
type Dir struct {
	req    *action.Request
	host   system.Files
	runDir string
}

// NewDir returns the Dir of one action.
func NewDir(req *action.Request, host system.Files, runDir string) *Dir {
	return &Dir{req: req, host: host, runDir: runDir}
}

// Name returns the directory of these files.
func (d *Dir) Name() string { return d.runDir }

// Path is that of the resource's file with this ending.
func (d *Dir) Path(ending string) string {
	return filepath.Join(d.runDir, "pgsqlms-"+past.FileName(d.req.Instance)+ending)
}

// File is one that an action leaves for later ones on this node. It lies in resource-agents' run-time directory, which does
// not survive a reboot.
type File struct {
	files system.Files
	Path  string
}

// File returns the resource's file with this ending.
func (d *Dir) File(ending string) File { return File{d.host, d.Path(ending)} }

// Read fills in what stands in the file.
func (f File) Read(into any) error {
	data, err := f.files.ReadFile(f.Path)
	if err != nil {
		return err
	}
	return json.Unmarshal(data, into)
}

func (f File) Replace(content any) error {
	data, err := json.Marshal(content)
	if err != nil {
		return err
	}
	return f.files.ReplaceFile(f.Path, data)
}

// Overwrite writes into the file that is there: a full file system has no room for another one.
func (f File) Overwrite(content any) error {
	data, err := json.Marshal(content)
	if err != nil {
		return err
	}
	return f.files.OverwriteFile(f.Path, data)
}

func (f File) Remove() { _ = f.files.Remove(f.Path) }
