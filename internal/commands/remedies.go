package commands

import (
	"context"
	"slices"
	"strings"
	"sync"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/survey"
)

// remediesOf returns what completes the remedies of a call. A call without --resource needs none, unless the command
// chooses among several resources, and then sets them itself. The question runs beside the command's own, so that a
// Pacemaker that hangs delays the output only once.
func remediesOf(ctx context.Context, c *cli.Call) cli.Remedies {
	if c.Resource == "" || slices.Contains(internalCommands, c.Name) {
		return cli.Remedies{Commands: pathsOf("", commands())} // for status and check --all
	}
	s := survey.NewSurveyor(c.Environ, c.Resource)
	needed := sync.OnceValue(func() bool { return s.NeedsName(ctx) })
	go needed()
	return cli.Remedies{Resource: c.Resource, Commands: pathsOf("", commands()), Needed: needed}
}

// pathsOf returns the names of the commands that can be run, as in "config set".
func pathsOf(parent string, all []cli.Command) (paths []string) {
	for _, cmd := range all {
		path := strings.TrimSpace(parent + " " + cmd.Name)
		if len(cmd.Nested) == 0 {
			paths = append(paths, path)
		}
		paths = append(paths, pathsOf(path, cmd.Nested)...)
	}
	return paths
}
