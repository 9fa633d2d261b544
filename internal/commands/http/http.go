package http

import (
	"context"
	"net"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"pgsqlms/internal/commands/http/httpserver"
	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/seniority"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/commands/status"
	"pgsqlms/internal/store/journal"
	"pgsqlms/internal/sys/runner"
)

func Command() cli.Command {
	return cli.Command{
		Name:    "http",
		Purpose: "serve this node's health checks and metrics, with Patroni's URLs and status codes",
		Example: "pgsqlms http --listen 10.0.0.1:8008          # until Ctrl-C\n" +
			"systemctl enable --now pgsqlms-http.socket   # instead: systemd runs it on demand\n" +
			"curl -i http://n1:8008/primary               # 200 on the primary, 503 elsewhere\n" +
			"curl -i http://n1:8008/primary?resource=two  # the same for a second resource\n",
		Formats: []cli.Output{},
		Setup: func(f *pflag.FlagSet) cli.Action {
			address := f.String("listen", "",
				"listen on this `address` and port, instead of using systemd's socket or standard input")
			return func(ctx context.Context, c *cli.Call) (cli.ExitCode, error) { return serveHTTP(ctx, c, *address) }
		},
	}
}

const (
	// snapshotMaxAge is the age up to which a cached answer is reused for the next request.
	snapshotMaxAge = 500 * time.Millisecond

	// metricsMaxAge is the same for the metrics, which query all nodes. Prometheus scrapes every 15 s.
	metricsMaxAge = 5 * time.Second

	// probeWait is how long a request waits for each of its two probes: a load balancer that checks every second gives
	// up after one. firstProbeWait applies to the first request after a pause.
	probeWait      = 400 * time.Millisecond
	firstProbeWait = 3 * time.Second

	// metricsWait exceeds the time that a survey takes.
	metricsWait = 8 * time.Second
)

func serveHTTP(ctx context.Context, c *cli.Call, address string) (cli.ExitCode, error) {
	if _, _, err := net.SplitHostPort(address); address != "" && err != nil {
		return cli.ExitUsage,
			cli.Usagef("--listen %q: expected an address and a port, such as 10.0.0.1:8008 or :8008", address)
	}
	local := newSources(c)
	h := &httpserver.Handler{Version: c.Version, Now: c.Now, Sources: local.find, Resource: c.Resource}
	if socket := runner.Variable(c.Environ, sourceVariable); socket != "" {
		h.Sources = func(_ context.Context, resource string) (httpserver.Source, error) {
			return httpserver.Remote{Socket: socket, Resource: resource}, nil
		}
	}
	if address != "" {
		return exitOf(httpserver.Listen(ctx, address, h))
	}
	if passed, err := httpserver.ListenForSystemd(ctx, c.Environ, h); passed {
		return exitOf(err)
	}
	if c.Asks {
		return cli.ExitUsage, cli.Usagef("standard input is a terminal, expected a request, or --listen ADDRESS")
	}
	defer local.finish()
	httpserver.Once(ctx, c.Stdin, c.Stdout, h)
	return cli.ExitWell, nil
}

func exitOf(err error) (cli.ExitCode, error) {
	if err != nil {
		return cli.ExitUnknown, err
	}
	return cli.ExitWell, nil
}

// localSource returns the source for a resource on this node. An empty name means the eldest resource.
func localSource(c *cli.Call, resource string) *httpserver.Local {
	s := survey.NewSurveyor(c.Environ, resource)
	s.Default = seniority.Of(c.Environ).Eldest
	name := "pgsqlms-http"
	if resource != "" {
		name += "-" + journal.FileName(resource)
	}
	shelf := func(of string, fresh, wait time.Duration) *httpserver.Cache {
		return &httpserver.Cache{
			Dir: runtimeDir(c), Name: name + "." + of, Fresh: fresh, Wait: wait, First: firstProbeWait,
		}
	}
	return &httpserver.Local{
		Prober:       httpserver.Prober{Surveyor: s, Now: c.Now, Environ: c.Environ},
		Clusters:     shelf("cluster", snapshotMaxAge, probeWait),
		Databases:    shelf("database", snapshotMaxAge, probeWait),
		Measure:      func(ctx context.Context) []byte { return metrics(ctx, c, s) },
		MetricsCache: shelf("metrics", metricsMaxAge, metricsWait),
	}
}

// runtimeDir returns a directory in memory that only this user and root can write to: the service's from systemd, or
// root's. If there is none, processes do not share their answers.
func runtimeDir(c *cli.Call) string {
	dir, _, _ := strings.Cut(runner.Variable(c.Environ, "RUNTIME_DIRECTORY"), ":")
	if dir == "" && c.UID() == 0 {
		dir = journal.DefaultRecentDir
	}
	return dir
}

// metrics returns the output of status for Prometheus; empty without a cluster.
func metrics(ctx context.Context, c *cli.Call, s survey.Surveyor) []byte {
	found, err := s.Look(ctx, c.Now())
	if err != nil {
		return nil
	}
	status.AskForMetrics(ctx, c, s, &found)
	d := diagnosis.Of(found)
	return []byte(status.PrometheusText(d, status.ViewOf(d), c.Version))
}
