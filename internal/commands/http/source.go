package http

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/spf13/pflag"

	"pgsqlms/internal/commands/http/httpserver"
	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/sys/runner"
)

// sourceVariable names the Unix socket from which `pgsqlms http` gets its answers. Without it, the process probes by
// itself. It is not a flag, so that it survives an administrator's own ExecStart.
const sourceVariable = "PGSQLMS_HTTP_SOURCE"

// SourceCommand returns the internal command that serves that socket.
func SourceCommand() cli.Command {
	return cli.Command{
		Name:    "http-source",
		Purpose: "checks this node for pgsqlms http, which lacks the rights",
		Formats: []cli.Output{},
		Setup:   func(*pflag.FlagSet) cli.Action { return serveHTTPSource },
	}
}

func serveHTTPSource(ctx context.Context, c *cli.Call) (cli.ExitCode, error) {
	passed, err := httpserver.SupplyForSystemd(ctx, c.Environ, newSources(c).find)
	if !passed {
		return cli.ExitUsage, cli.Usagef("it is run by pgsqlms-http-source.socket")
	}
	return exitOf(err)
}

// sources holds one source for each resource that was requested.
type sources struct {
	c     *cli.Call
	mu    sync.Mutex
	known map[string]*httpserver.Local
	names httpserver.Cache // of the cluster's resources
}

func newSources(c *cli.Call) *sources {
	return &sources{
		c: c, known: map[string]*httpserver.Local{c.Resource: localSource(c, c.Resource)},
		names: httpserver.Cache{Fresh: snapshotMaxAge, Wait: survey.ToolWait},
	}
}

// finish waits for the running probes of all sources.
func (s *sources) finish() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, source := range s.known {
		source.Finish()
	}
}

// find returns the source of a resource. It accepts only names that the cluster has, because each gets files in /run,
// and every user can ask.
func (s *sources) find(ctx context.Context, resource string) (httpserver.Source, error) {
	s.mu.Lock()
	known := s.known[resource] != nil
	s.mu.Unlock()
	if !known && !s.exists(ctx, resource) {
		return nil, fmt.Errorf("no resource %q of ocf:heartbeat:%s is known on this node", resource, crm.AgentType)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.known[resource] == nil {
		s.known[resource] = localSource(s.c, resource)
	}
	return s.known[resource], nil
}

// exists reports whether the cluster has the resource. It reads the CIB's file first, which is there even if Pacemaker
// is slow, or stopped in maintenance mode. Requests for other names share one query of Pacemaker.
func (s *sources) exists(ctx context.Context, resource string) bool {
	surveyor := survey.NewSurveyor(s.c.Environ, resource)
	if cib, err := crm.CIBOnDisk(surveyor.CIBFile); err == nil {
		if _, found := cib.Resource(resource); found {
			return true
		}
	}
	names := s.names.Get(func([]byte) (names []byte) {
		ctx, cancel := runner.WithTimeout(context.WithoutCancel(ctx), survey.ToolWait)
		defer cancel()
		cib, _ := surveyor.Cluster.CIB(ctx) // without an answer no resource is known
		for _, r := range cib.Resources {
			names = fmt.Appendln(names, r.Name, r.Clone)
		}
		return names
	})
	return slices.Contains(strings.Fields(string(names)), resource)
}
