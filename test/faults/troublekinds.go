package faults

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"pgsqlms/test/lab"
)

// How the troubles are brought about, and what they may cost.

const (
	// postgresHome is where a node has its data disk.
	postgresHome = "/var/lib/postgresql"
	// smallDiskMB is the size of that disk with Shape.SmallDisks. WAL can fill a tenth of it within seconds.
	smallDiskMB      = 6 << 10
	freeOnFullDiskMB = smallDiskMB / 10

	usersSlot     = "consumer"
	tablespaceDir = postgresHome + "/space"
	// unusedAddress is in the nodes' network, and no machine of the lab has it.
	unusedAddress = "10.77.0.99"
)

// asPostgres runs a shell's commands on nodes. What they write to the data disk survives a power loss.
func (p *Play) asPostgres(ctx context.Context, nodes []string, text string) error {
	return p.eachOf(nodes, func(node string) error {
		result, err := p.Lab.Exec(ctx, node, lab.ExecOptions{User: "postgres"}, "sh", "-ec",
			text+"\nsync --file-system "+postgresHome)
		if err == nil && result.Code != 0 {
			err = fmt.Errorf("on %s: exit code %d: %s", node, result.Code, result.Stderr)
		}
		return err
	})
}

func (p *Play) fillDisks(ctx context.Context) error {
	return p.asPostgres(ctx, p.nodes(), fmt.Sprintf(
		"fallocate -l $(($(df -m --output=avail %[1]s | tail -1) - %[2]d))M %[1]s/ballast",
		postgresHome, freeOnFullDiskMB))
}

// createUsersSlot would wait for ever for the workload's transactions, if those had begun.
func (p *Play) createUsersSlot(ctx context.Context) error {
	_, err := p.Lab.SQL(ctx, p.Primary, "select pg_create_logical_replication_slot('"+usersSlot+"', 'test_decoding')")
	return err
}

func (p *Play) lostSlot(ctx context.Context) (*Loss, error) {
	primary, err := p.Lab.Primary(ctx)
	if err != nil {
		return nil, err
	}
	status, err := p.Lab.SQL(ctx, primary,
		"select wal_status from pg_replication_slots where slot_name = '"+usersSlot+"'")
	if err != nil {
		return nil, err
	}
	moved := slices.ContainsFunc(p.promotions(), func(found promotion) bool { return found.node != p.Primary })
	return slotLoss(primary, status, moved), nil
}

// slotLoss judges the wal_status of the user's slot, which is empty if the primary has no such slot. No plan writes
// more WAL for that slot than the disk has room for.
func slotLoss(primary, status string, moved bool) *Loss {
	switch {
	case status == "lost":
		return &Loss{What: "the user's logical slot on " + primary + " is lost, although the disk has room"}
	case status == "" && moved:
		return &Loss{What: "the user's logical slot has not followed the primary", Documented: true, Traceless: true}
	case status == "":
		return &Loss{What: "the user's logical slot is gone from " + primary + ", which has stayed the primary"}
	}
	return nil
}

// reload is a shell's command that has PostgreSQL read its configuration, if it runs.
func reload(l *lab.Lab) string {
	return fmt.Sprintf(`pid=$(head -n 1 %s/postmaster.pid 2>/dev/null) && grep -qx postgres "/proc/$pid/comm" && `+
		`kill -HUP "$pid" || true`, l.PGData())
}

// playbookEvery stands for the half hour between two runs of a configuration management tool.
const playbookEvery = 15 * time.Second

// playbook writes a file from a template that has the user's lines, and none of pgsqlms. As such tools do, it replaces
// the file and reloads only if the file differs.
func playbook(file string) func(*Play, context.Context) error {
	return func(p *Play, ctx context.Context) error {
		script := fmt.Sprintf(`file=%s/%s template=/root/%[2]s
test -e $template || sed '/^# BEGIN pgsqlms/,/^# END pgsqlms/d' $file >$template
if ! cmp -s $template $file; then
	install -o postgres -g postgres -m 0640 $template $file.new
	mv $file.new $file
	%s
fi`, p.Lab.PGConf(), file, reload(p.Lab))
		run := func(ctx context.Context) error {
			ctx, cancel := context.WithTimeout(ctx, playbookEvery)
			defer cancel()
			return p.eachOf(p.nodes(), func(node string) error { return p.script(ctx, node, script) })
		}
		p.meanwhile(ctx, func(ctx context.Context) {
			for lab.Pause(ctx, playbookEvery) == nil {
				_ = run(ctx) // a node that is down gets the next run
			}
		})
		return run(ctx)
	}
}

func (p *Play) createExtension(ctx context.Context) error {
	_, err := p.Lab.SQL(ctx, p.Primary, "create extension hstore")
	return err
}

func (p *Play) removeLibrary(ctx context.Context) error {
	node := pick(p.Rand, p.Standbys)
	p.note("%s lacks hstore", node)
	if err := p.script(ctx, node, "rm "+p.Lab.PGBin()+"/../lib/hstore.so"); err != nil {
		return err
	}
	err := lab.Await(ctx, time.Minute, time.Second, func(ctx context.Context) error {
		return p.script(ctx, node, "crm_attribute -t nodes -N "+node+" -n "+lab.Resource+"-flaws -Gq | grep -q library")
	})
	p.lack = lack{node: node, ranked: time.Now().Add(scoredWithin)}
	return errors.Join(err, lab.Pause(ctx, scoredWithin))
}

// scoredWithin is how soon the primary's monitor has given the scores for a flaw.
const scoredWithin = 5 * time.Second

// lack is the standby without the library, and since when it is ranked last.
type lack struct {
	node   string
	ranked time.Time
}

// passedOver returns a standby that should have got the first promotion instead of the one without the library: it has
// run all along, and has voted with as much WAL. One with less may have failed to fetch the rest.
func (l lack) passedOver(logs map[string]NodeLog, standbys []string) string {
	all := allPromotions(logs)
	first := slices.IndexFunc(all, func(p promotion) bool { return p.At.After(l.ranked) })
	if first < 0 || all[first].node != l.node {
		return ""
	}
	mine, elected := candidacy(logs[l.node], l.ranked, all[first].At)
	votes := votesAgainst(logs, nil, all[first], l.ranked)
	for _, node := range standbys {
		vote, voted := votes[node]
		restarted := slices.ContainsFunc(logs[node].Starts, func(at time.Time) bool {
			return at.After(l.ranked) && at.Before(all[first].At)
		})
		if elected && voted && !restarted && vote.Position.Compare(mine.Position) >= 0 {
			return node
		}
	}
	return ""
}

func (p *Play) lostExtension(ctx context.Context) (*Loss, error) {
	const undefinedFile = "58P01"
	if sound := p.lack.passedOver(p.logs(), p.Standbys); sound != "" {
		what := p.lack.node + " was promoted without the library of an extension, although " + sound + " was sound"
		return &Loss{What: what, Traceless: true}, nil
	}
	primary, err := p.Lab.Primary(ctx)
	if err != nil {
		return nil, err
	}
	_, err = p.Lab.SQL(ctx, primary, "select 'a=>1'::hstore")
	if refusal, ok := errors.AsType[*pgconn.PgError](err); ok && refusal.Code == undefinedFile {
		return &Loss{What: "the primary " + primary + " lacks the library of an extension", Documented: true}, nil
	}
	return nil, err
}

func (p *Play) saveForeignRootCert(ctx context.Context) error {
	return p.asPostgres(ctx, p.nodes(), "mkdir -p ~postgres/.postgresql\n"+
		"openssl req -x509 -newkey ed25519 -nodes -subj /CN=provider -keyout /dev/null "+
		"-out ~postgres/.postgresql/root.crt")
}

func (p *Play) makeWALGDirectory(ctx context.Context) error {
	return p.asPostgres(ctx, p.nodes(), "mkdir -p "+p.Lab.PGData()+"/pg_wal/.wal-g/prefetch/running")
}

func (p *Play) stickForEver(ctx context.Context) error {
	return p.anywhere(ctx, "crm_attribute", "--type", "rsc_defaults", "--name", "resource-stickiness", "--update",
		"INFINITY")
}

// misaddressStandbys has no effect until one of them is promoted. Corosync has the right addresses.
func (p *Play) misaddressStandbys(ctx context.Context) error {
	return p.eachOf(p.Standbys, func(node string) error {
		script := ""
		for _, other := range p.standbysBut(node) {
			script += fmt.Sprintf("sed -i 's/^[0-9.]* %[1]s$/%[2]s %[1]s/' /etc/hosts\n", other, unusedAddress)
		}
		return p.script(ctx, node, script)
	})
}

// createTablespace does not wait for the standbys, which end at its record.
func (p *Play) createTablespace(ctx context.Context) error {
	if err := p.asPostgres(ctx, []string{p.Primary}, "mkdir -m 0700 "+tablespaceDir); err != nil {
		return err
	}
	return p.asPostgres(ctx, []string{p.Primary}, p.psql()+" -Xq -v ON_ERROR_STOP=1 "+
		`-c 'set synchronous_commit = local' -c "create tablespace space location '`+tablespaceDir+`'"`)
}
