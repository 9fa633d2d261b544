package arch

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestImportsKeepToTheFloors(t *testing.T) {
	imports, err := scan("../..")
	require.NoError(t, err)
	require.True(t, slices.ContainsFunc(imports, func(i imported) bool { return i.from == "metadata" }),
		"the scan did not come past metadata: it looks at the wrong tree")
	for _, i := range imports {
		if v := violation(i); v != "" {
			t.Error(v)
		}
	}
}

func TestViolations(t *testing.T) {
	tests := []struct {
		from, path string
		want       string // part of the message; empty: allowed
	}{
		{"cmd/pgsqlms", "pgsqlms/internal/agent", ""},
		{"internal/agent", "pgsqlms/internal/pg", ""},
		{"internal/pg", "pgsqlms/internal/pg/wal", ""},
		{"internal/agent", "pgsqlms/internal/sys/runner", ""},
		{"internal/agent", "pgsqlms/metadata", ""},
		{"internal/sys/runner", "os/exec", ""},
		{"internal/pg", "github.com/jackc/pgx/v5/pgconn", ""},
		{"internal/crm", "github.com/beevik/etree", ""},
		{"internal/pg", "time", ""},
		{"internal/election", "strings", ""},

		{"internal/ocf", "pgsqlms/metadata", "may not import metadata"},
		{"internal/agent", "pgsqlms/internal/commands", "may not import internal/commands"},
		{"internal/pg", "pgsqlms/internal/ocf", "may not import internal/ocf"},
		{"internal/crm", "pgsqlms/internal/pg/query", "may not import internal/pg/query"},
		{"internal/pg/datadir", "pgsqlms/internal/pg/query", "may not import internal/pg/query"},
		{"internal/crm", "pgsqlms/internal/pg/wal", "may not import internal/pg/wal"},
		{"internal/pg/wal", "pgsqlms/internal/election", "may not import internal/election"},
		{"metadata", "pgsqlms/internal/ocf", "may not import internal/ocf"},
		{"internal/commands/shared/diagnosis", "pgsqlms/internal/commands", "may not import internal/commands"},
		{"internal/commands/shared/survey", "pgsqlms/internal/commands/shared/diagnosis", "may not import internal/commands/shared/diagnosis"},
		{"internal/text/console", "pgsqlms/internal/crm", "may not import internal/crm"},
		{"internal/commands/status", "pgsqlms/internal/commands/switchover",
			"may not import internal/commands/switchover"},
		{"internal/commands/site", "pgsqlms/internal/commands/check", "may not import internal/commands/check"},
		{"internal/commands/check", "os", "may not import os"},
		{"internal/commands/shared/diagnosis", "os", "may not import os"},
		{"internal/agent", "pgsqlms/test/lab", "may not import test/lab"},
		{"internal/agent", "pgsqlms/internal/agent/agenttest", "may not import internal/agent/agenttest"},
		{"internal/agent/standby", "pgsqlms/internal/agent/assembly", "may not import internal/agent/assembly"},
		{"cmd/pgsqlms", "pgsqlms/internal/agent/assembly", "may not import internal/agent/assembly"},
		{"internal/novelty", "pgsqlms/internal/pg/wal", "has no place"},
		{"internal/pg", "os/exec", "expected only in internal/sys/runner"},
		{"internal/store/journal", "regexp", "expected only in internal/text/pattern"},
		{"internal/agent", "pgsqlms/internal/text/pattern", "may not import internal/text/pattern"},
		{"internal/commands/shared/diagnosis", "pgsqlms/internal/text/pattern", "may not import internal/text/pattern"},
		{"internal/agent", "github.com/jackc/pgx/v5", "expected only in internal/commands/shared/writer, internal/pg"},
		{"internal/pg", "github.com/beevik/etree", "expected only in internal/crm"},
		{"internal/ocf", "github.com/stretchr/testify/require", "expected only in internal/agent/agenttest"},
		{"internal/pg/wal", "pgregory.net/rapid", "expected only in tests"},
		{"internal/election", "time", "may not import time"},
		{"internal/election", "os", "may not import os"},
		{"internal/election", "net/netip", "may not import net/netip"},
	}
	for _, tt := range tests {
		got := violation(imported{file: "f.go", from: tt.from, path: tt.path})
		if tt.want == "" {
			require.Empty(t, got)
		} else {
			require.Contains(t, got, tt.want, "%s imports %s", tt.from, tt.path)
		}
	}
}

// What the scan passes over is a hole in the floors, so it is tested with a tree of its own.
func TestScan(t *testing.T) {
	root := t.TempDir()
	write := func(name, source string) {
		file := filepath.Join(root, filepath.FromSlash(name))
		require.NoError(t, os.MkdirAll(filepath.Dir(file), 0o755))
		require.NoError(t, os.WriteFile(file, []byte(source), 0o600))
	}
	write("internal/pg/wal/a.go", "package wal\nimport \"os/exec\"\n")
	write("internal/pg/wal/tagged.go", "//go:build windows && never\n\npackage wal\nimport x \"net\"\n")
	write("internal/pg/wal/a_test.go", "package wal\nimport \"testing\"\n")
	write("internal/pg/wal/testdata/b.go", "package b\nimport \"fmt\"\n")
	write("test/lab/c.go", "package lab\nimport \"os\"\n")
	write(".cache/d.go", "package d\nimport \"os\"\n")
	write("tools/e.go", "package e\nimport \"os\"\n")

	imports, err := scan(root)
	require.NoError(t, err)
	require.ElementsMatch(t, []imported{
		{"internal/pg/wal/a.go", "internal/pg/wal", "os/exec"},
		{"internal/pg/wal/tagged.go", "internal/pg/wal", "net"},
	}, imports)
}
