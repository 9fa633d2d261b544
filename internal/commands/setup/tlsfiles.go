package setup

import (
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"pgsqlms/internal/commands/setup/local"
	"pgsqlms/internal/pg/newdata"
	"pgsqlms/internal/pg/remote"
	"pgsqlms/internal/pg/volumes"
	"pgsqlms/internal/text/console"
)

// tlsFileSettings name the files without which a server with ssl=on does not start.
var tlsFileSettings = []string{"ssl_cert_file", "ssl_key_file", "ssl_ca_file", "ssl_crl_file"}

const (
	linkedTLSExpected = "regular files, or paths outside the data directory"
	linkedTLSToDo     = "on the primary, set those settings to the paths that the links lead to, and reload " +
		"PostgreSQL; then install this node's files at those paths"
)

// tlsFiles returns the absolute paths of the primary's files for TLS, by setting.
func (p *joinPlanner) tlsFiles() Values {
	files := Values{}
	for _, name := range tlsFileSettings {
		switch file := p.source.settings[name]; {
		case file == "" || p.source.settings["ssl"] != "on":
		case filepath.IsAbs(file):
			files[name] = file
		default:
			files[name] = filepath.Join(p.Layout.DataDir, file)
		}
	}
	return files
}

// checkTLSFiles checks that this node has each of those files, or gets it with the clone.
func (p *joinPlanner) checkTLSFiles(ctx context.Context) {
	l, node, files := p.Layout, p.source.node, p.tlsFiles()
	for _, name := range slices.Sorted(maps.Keys(files)) {
		if file := files[name]; !volumes.IsBelow(file, l.DataDir) && !local.Exists(l.User, file) {
			p.Checks.Fail("files", "", fmt.Sprintf("%s does not find %s, the %s of %s", l.User.Name, file, name, node),
				"that file on every node", "install this node's own")
		}
	}
	ctx, cancel := context.WithTimeout(ctx, connectWait)
	defer cancel()
	switch found, err := p.linkedTLSFiles(ctx); {
	case err != nil:
		p.Checks.Warn("files", "",
			"it is not known whether the TLS files of "+node+" are links: "+console.FirstLine(err), linkedTLSExpected,
			"nothing yet: join checks again before it removes any data")
	case found != "":
		p.Checks.Fail("files", "", found, linkedTLSExpected, linkedTLSToDo)
	}
}

// verifyTLSFiles repeats the search for links, and waits for a checkpoint that takes too long for a plan.
func (p *joinPlanner) verifyTLSFiles(ctx context.Context) error {
	switch found, err := p.linkedTLSFiles(ctx); {
	case err != nil:
		return fmt.Errorf("it is not known whether the TLS files of %s are links, and nothing was removed: %w",
			p.source.node, err)
	case found != "":
		return fmt.Errorf("%s, and nothing was removed; expected %s; to do: %s", found, linkedTLSExpected,
			linkedTLSToDo)
	}
	return nil
}

// linkedTLSFiles describes the files in the data directory that a clone would lack; empty if there are none. SQL
// follows links, so only the beginning of a base backup tells.
func (p *joinPlanner) linkedTLSFiles(ctx context.Context) (string, error) {
	files := p.tlsFiles()
	maps.DeleteFunc(files, func(_, file string) bool { return !volumes.IsBelow(file, p.Layout.DataDir) })
	if len(files) == 0 {
		return "", nil
	}
	warnings, err := remote.BackupTrial{Stall: stallWait}.Run(ctx, p.DB.Client, p.source.at)
	var linked []string
	for _, name := range slices.Sorted(maps.Keys(files)) {
		if file, _ := filepath.Rel(p.Layout.DataDir, files[name]); newdata.IsLeftOut(file, warnings) {
			linked = append(linked, fmt.Sprintf("%s %q", name, file))
		}
	}
	if len(linked) == 0 {
		return "", err
	}
	return "pg_basebackup leaves out the links in the data directory of " + p.source.node + ", so a clone would lack " +
		strings.Join(linked, ", "), nil
}
