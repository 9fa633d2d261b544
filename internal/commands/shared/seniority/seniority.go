// Package seniority chooses the resource for a request or a status that names none: the one that this node has known
// longest. So another resource does not change the answers that a load balancer or monitoring relies on.
package seniority

import (
	"cmp"
	"context"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/store/recordfile"
	"pgsqlms/internal/sys/runner"
)

// Order is the order in which the resources have appeared. That in the CIB would not do, since any edit can change it.
type Order struct {
	file string // has the names in the order in which they appeared, also those that are gone and may return

	mu    sync.Mutex
	names []string
}

// Of returns this node's Order, for a process with this environment.
func Of(environ []string) *Order {
	dir := cmp.Or(runner.Variable(environ, recordfile.DirVariable), recordfile.DefaultDir)
	return &Order{file: filepath.Join(dir, "http-resources")}
}

// Eldest returns the name of that resource, and notes the new ones. It is empty if the CIB has none.
func (s *Order) Eldest(cib crm.CIB) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.names == nil {
		s.names = s.read()
	}
	var promoted, others []string // of two that appear together, one that has never had a primary has no clients
	for _, r := range cib.Resources {
		switch {
		case slices.Contains(s.names, r.Name):
		case cib.Record(r.Name) != "":
			promoted = append(promoted, r.Name)
		default:
			others = append(others, r.Name)
		}
	}
	if len(promoted)+len(others) > 0 {
		s.names = slices.Concat(s.names, promoted, others)
		// if that fails, the answers matter more, and the next process tries again
		_ = os.MkdirAll(filepath.Dir(s.file), 0o755)
		_ = runner.ReplaceDurably(s.file, []byte(strings.Join(s.names, "\n")+"\n"))
	}
	for _, name := range s.names {
		if _, found := cib.Resource(name); found {
			return name
		}
	}
	return ""
}

// InTime returns Eldest for a command that has to end. It chooses no resource if the disk with their order hangs.
func (s *Order) InTime(ctx context.Context) func(crm.CIB) string {
	return func(cib crm.CIB) string {
		ctx, cancel := runner.WithTimeout(ctx, survey.LookWait)
		defer cancel()
		name, _ := runner.Within(ctx, 0, func() (string, error) { return s.Eldest(cib), nil })
		return name
	}
}

func (s *Order) read() []string {
	f, err := runner.OpenOwn(s.file, os.O_RDONLY)
	if err != nil {
		return nil
	}
	defer f.Close()
	text, _ := io.ReadAll(io.LimitReader(f, safefile.MaxSmall))
	return strings.Fields(string(text))
}
