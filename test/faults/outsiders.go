package faults

import (
	"context"
	"errors"
	"fmt"
	"time"

	"pgsqlms/test/lab"
)

// Variants of F28: for whom PostgreSQL waits.
const (
	stuckArchiver  = "the archiver, in a switchover"
	hungReceiver   = "a backup's pg_receivewal that stands still, in a switchover"
	archiveGone    = "restore_command, when the archive is lost with the primary's node"
	outsiderExtra  = 10 * time.Second // what such a wait may cost beyond the usual time
	pausedExtra    = 6 * time.Second  // the same for a restore_command that can be paused
	hangingRestore = "sleep 20; exit 1"
	// two before it connects, three for the history of the new timeline, two for its segment
	hangingCalls = 7 * 20 * time.Second
)

// outsiders are waited for by a shutdown or a promotion of PostgreSQL's, although nothing depends on them.
func outsiders() Fault {
	return Fault{
		ID: "F28", Title: "PostgreSQL waits for somebody outside of the cluster",
		Must:     "the role is back within the usual time and 10 s",
		Variants: []string{stuckArchiver, archiveGone, hungReceiver},
		Restore: func(ctx context.Context, p *Play) error {
			return p.Lab.ConfigurePostgres(ctx, settings(p.Lab, p.Mode, nil))
		},
		Play: func(ctx context.Context, p *Play) error {
			switch p.Variant {
			case archiveGone:
				return p.loseArchiveAndPrimary(ctx)
			case hungReceiver:
				if err := p.inject("a pg_receivewal stands still",
					func() error { return p.hangReceiver(ctx) }); err != nil {
					return err
				}
			default:
				if err := p.inject("archive_command hangs", func() error { return p.hangArchiver(ctx) }); err != nil {
					return err
				}
			}
			return p.moveInTime(ctx)
		},
	}
}

// hangArchiver gives the primary something to archive, and has its command hang.
func (p *Play) hangArchiver(ctx context.Context) error {
	if err := hangArchive(p.Lab); err != nil {
		return err
	}
	return lab.Await(ctx, 20*time.Second, 500*time.Millisecond, func(ctx context.Context) error {
		if _, err := p.Lab.SQL(ctx, p.Primary, "select pg_switch_wal()"); err != nil {
			return err
		}
		if out, err := p.Lab.Run(ctx, p.Primary, "pgrep", "-f", "archiver archiving"); err != nil {
			return errors.New("nothing is being archived: " + out)
		}
		return nil
	})
}

// hangReceiver connects a client as a backup server does, on a standby's node, and stops it by a signal. Its connection
// has no time-out.
func (p *Play) hangReceiver(ctx context.Context) error {
	return p.script(ctx, p.lastStandby(), fmt.Sprintf(`rm -rf /tmp/backup; install -d -o postgres /tmp/backup
HOME=/var/lib/postgresql setsid setpriv --reuid postgres %s/pg_receivewal -D /tmp/backup \
	-d "host=%s user=%s application_name=backup options='-c wal_sender_timeout=0'" >/tmp/backup.log 2>&1 </dev/null &
pid=$!
for i in $(seq 50); do ls /tmp/backup | grep -q partial && break; sleep 0.1; done
ls /tmp/backup | grep -q partial || { cat /tmp/backup.log; exit 1; }
kill -STOP $pid`, p.Lab.PGBin(), p.address(p.Primary), p.Lab.ReplicationUser()))
}

func (p *Play) address(node string) string {
	for _, n := range p.Lab.Nodes() {
		if n.Name == node {
			return n.Addr
		}
	}
	return ""
}

// moveInTime makes a switchover, as Pacemaker's own tools order it: there is nobody to refuse it beforehand.
func (p *Play) moveInTime(ctx context.Context) error {
	target := p.Standbys[0]
	p.Allow = moving(1)
	p.Allow.Starts[p.Primary] = 1
	p.Allow.Serve += outsiderExtra
	err := p.inject("move from "+p.Primary+" to "+target, func() error { return p.Lab.Move(ctx, target) })
	if err != nil && ctx.Err() == nil {
		return breach(I6, "%v", err)
	}
	return err
}

// loseArchiveAndPrimary has every call of restore_command hang for a while before it fails, as those of backup programs
// do.
func (p *Play) loseArchiveAndPrimary(ctx context.Context) error {
	p.Allow = losing(p)
	if p.Lab.Config().Init { // which sets pause_restore_command
		p.Allow.Serve += pausedExtra
		p.Allow.Starts[p.Primary]++ // its start after the boot begins again, with the command paused
	} else {
		p.Allow.Serve += outsiderExtra
		for _, node := range p.nodes() { // once more, without restore_command
			p.Allow.Starts[node]++
		}
	}
	p.Allow.Whole += hangingCalls // a standby that no write waits for is left to itself
	err := p.inject("the archive is gone: restore_command hangs", func() error {
		return p.Lab.ConfigurePostgres(ctx, settings(p.Lab, p.Mode, map[string]string{
			"restore_command": hangingRestore,
		}))
	})
	if err != nil {
		return err
	}
	began := time.Now()
	if err := p.powerLoss(ctx, p.Primary); err != nil {
		return err
	}
	_, err = p.awaitPromotion(ctx, began, 4*time.Minute)
	return err
}
