package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"pgsqlms/test/lab"
	"pgsqlms/test/scenario"
)

// archiveState is how the WAL archive answers while a file of this name is in the directory that all nodes share.
// Between the faults it answers at once, because that time is no figure.
type archiveState string

const (
	archiveSlow archiveState = "archive-slow" // each call takes a second longer
	archiveHung archiveState = "archive-hung" // no call ends
)

// archiveDelay comes before each archive_command and restore_command.
const archiveDelay = "while test -e " + lab.SharedInNode + "/" + string(archiveHung) + "; do sleep 0.2; done; " +
	"test ! -e " + lab.SharedInNode + "/" + string(archiveSlow) + " || sleep 1; "

// withArchive has the archive in a state from right before the fault until a client writes again. Nothing waits to be
// archived when that begins.
func withArchive(s scenario.Scenario, state archiveState) scenario.Scenario {
	file := func(p *scenario.Play) string { return filepath.Join(p.Lab.SharedDir(), string(state)) }
	s.Prepare = scenario.Then(s.Prepare, awaitArchiver)
	s.Brink = scenario.Then(s.Brink, func(_ context.Context, p *scenario.Play) error {
		return os.WriteFile(file(p), nil, 0o644)
	})
	s.Mend = scenario.Then(func(_ context.Context, p *scenario.Play) error { return os.Remove(file(p)) }, s.Mend)
	return s
}

func awaitArchiver(ctx context.Context, p *scenario.Play) error {
	return lab.Await(ctx, settle, 200*time.Millisecond, func(ctx context.Context) error {
		waiting, err := p.Lab.SQL(ctx, p.Primary,
			"select string_agg(name, ' ') from pg_ls_archive_statusdir() where name like '%.ready'")
		if err == nil && waiting != "" {
			return fmt.Errorf("%s has not archived: %s", p.Primary, waiting)
		}
		return err
	})
}

// emptyArchiveConf are PostgreSQL's settings for an archive that takes every file and has none, so that a call costs
// nothing but its delay.
func emptyArchiveConf() map[string]string {
	return map[string]string{
		"archive_mode": "on", "archive_command": archiveDelay + "true", "restore_command": archiveDelay + "exit 1",
	}
}

// longAfterTheLastFault removes two files of an earlier fault, which count only for some minutes. A pause of
// restore_command would spare this fault the calls that are under way when the change of the primary begins. And after
// a restart in place, the agent would leave a crash to Pacemaker.
func longAfterTheLastFault(s scenario.Scenario) scenario.Scenario {
	s.Prepare = scenario.Then(s.Prepare, func(ctx context.Context, p *scenario.Play) error {
		var errs []error
		for _, n := range p.Lab.Nodes() {
			_, err := p.Lab.Run(ctx, n.Name, "find", "/run/", "-ignore_readdir_race",
				"(", "-name", "pgsqlms-*.restore-paused", "-o", "-name", "pgsqlms-*.restarted", ")", "-delete")
			errs = append(errs, err)
		}
		return errors.Join(errs...)
	})
	return s
}

// pgBackRest has its repository and its configuration in the shared directory, as in "pgBackRest without a backup
// machine" of docs/backups.md. Until that file exists, while the cluster is being made, nothing is archived.
const (
	backRestPackage = "pgbackrest"
	backRestConf    = lab.SharedInNode + "/pgbackrest.conf"
	backRest        = "pgbackrest --config=" + backRestConf + " --stanza=main "
)

// backRestSettings are PostgreSQL's settings for that archive.
func backRestSettings() map[string]string {
	return map[string]string{
		"archive_mode":    "on",
		"archive_command": archiveDelay + "test ! -e " + backRestConf + " || " + backRest + "archive-push %p",
		"restore_command": archiveDelay + "test -e " + backRestConf + " && " + backRest + `archive-get %f "%p"`,
	}
}

// createRepository begins the archiving, and checks that a segment arrives.
func (c *cluster) createRepository(ctx context.Context) error {
	primary, err := c.Primary(ctx)
	if err != nil {
		return err
	}
	const script = `repository=$2/pgbackrest
install -d -o postgres "$repository"
printf '[main]\nrepo1-path=%s\nrepo1-retention-full=2\npg1-path=%s\n' "$repository" "$3" >"$1.new"
su postgres -c "pgbackrest --config=$1.new --stanza=main stanza-create"
mv "$1.new" "$1"
su postgres -c "pgbackrest --config=$1 --stanza=main check"`
	_, err = c.Run(ctx, primary, "sh", "-ec", script, "sh", backRestConf, lab.SharedInNode, c.PGData())
	return err
}
