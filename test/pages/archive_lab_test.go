//go:build lab && cookbook

package pages

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/test/lab"
)

// store is the machine with the archive. Its PostgreSQL is never the primary.
const store = "n3"

// archiveTool is one way to keep backups and WAL on another machine.
type archiveTool struct {
	name    string
	set     string // on each node, and on the machine with the archive at last
	command string // archive_command
	backup  string // there
	restore string // there: makes $new from the backup, to be recovered up to $target, or to the end if that is empty
	after   string // there: before a restore
	cron    string // there: again and again
	refuses bool   // a file that it has
}

// With Postgres' own settings a restored server needs where its WAL is, and where to stop.
const recovered = `cat >> $new/postgresql.conf <<END
restore_command = 'cp /var/lib/postgresql/archive/%f %p'
${target:+recovery_target_time = '$target'}
recovery_target_action = promote
END
touch $new/recovery.signal`

var archiveTools = []archiveTool{
	{
		name: "test and cp", refuses: true,
		set: `su postgres -c 'mkdir -p /var/lib/postgresql/archive'`,
		command: `ssh ` + store +
			` "test ! -f archive/%f && cat > archive/%f.part && mv archive/%f.part archive/%f" < %p`,
		backup:  `su postgres -c "pg_basebackup -h $vip -U replicator -D /var/lib/postgresql/backup -c fast"`,
		restore: `cp -a /var/lib/postgresql/backup $new; ` + recovered,
	},
	{
		name: "pgBackRest",
		set: `cat > /etc/pgbackrest.conf <<END
[global]
repo1-host=` + store + `
repo1-host-user=postgres
[main]
pg1-path=$pgdata
END
[ $(hostname) != ` + store + ` ] || cat > /etc/pgbackrest.conf <<END
[global]
repo1-path=/var/lib/pgbackrest
start-fast=y
[main]
pg1-host=n1
pg1-path=$pgdata
pg2-host=n2
pg2-path=$pgdata
END`,
		command: `pgbackrest --stanza=main archive-push %p`,
		backup:  `su postgres -c 'pgbackrest --stanza=main stanza-create && pgbackrest --stanza=main backup'`,
		restore: `cat > /tmp/restore.conf <<END
[global]
repo1-path=/var/lib/pgbackrest
[main]
pg1-path=$new
END
su postgres -c "mkdir $new; pgbackrest --config=/tmp/restore.conf --stanza=main ${target:+--type=time --target='$target' --target-action=promote} restore"`,
	},
	{
		name: "Barman",
		set: `cat > /etc/barman.d/main.conf <<END
[main]
description = main
conninfo = host=$vip user=postgres dbname=postgres
streaming_conninfo = host=$vip user=replicator
backup_method = postgres
archiver = on
END`,
		command: `barman-wal-archive -U barman ` + store + ` main %p`,
		backup:  `su barman -c 'barman cron; barman switch-wal --force --archive main; barman backup --wait main'`,
		cron:    `su barman -c 'barman archive-wal main'`, // until then it refuses a file that it has
		after:   `su barman -c 'barman archive-wal main'`,
		restore: barmanRecover,
	},
	{
		name: "Barman with a slot",
		set: `cat > /etc/barman.d/main.conf <<END
[main]
backup_directory = /var/lib/barman/streamed
description = main
conninfo = host=$vip user=postgres dbname=postgres
streaming_conninfo = host=$vip user=replicator
backup_method = postgres
streaming_archiver = on
slot_name = barman
create_slot = auto
archiver = on
END`,
		command: `case %f in *.history) barman-wal-archive -U barman ` + store + ` main %p;; esac`,
		// Its receiver is ended then, and misses all that follows until the failover is over.
		backup: barmanStreams +
			`su barman -c 'rm -f ~/streamed/incoming/*; barman backup --wait main; barman receive-wal --stop main'`,
		after:   barmanStreams + `su barman -c 'barman archive-wal main'`,
		restore: barmanRecover,
	},
}

// barmanStreams does what cron does, until Barman has all WAL.
const barmanStreams = `su barman -c 'for try in 1 2 3 4; do barman cron; barman switch-wal --force --archive --archive-timeout 15 main && exit; done; exit 1'
`

const barmanRecover = `su barman -c "barman recover --get-wal ${target:+--target-time '$target' --target-action promote} main latest /var/lib/barman/new"
mv /var/lib/barman/new $new; sed -i 's,sudo -u barman,ssh barman@` + store + `,' $new/postgresql.auto.conf`

// The archiver is held up, the primary writes, and its node is lost. What had not been archived by then is in the
// archive after the failover: a restore from there reaches a moment before and one after it. It also gets past the
// timeline numbers that are skipped after a power loss, without being told a timeline.
func TestArchiveHasNoHole(t *testing.T) {
	r := newReader(t, "ar", lab.Config{
		Sync: true, PGConf: map[string]string{"archive_mode": "on", "archive_command": "false"},
		Packages: []string{"openssh-server", "openssh-client", "rsync", "pgbackrest", "barman", "barman-cli"},
	})
	r.firstIsPrimary()
	r.as("n1", "crm_resource --ban -r "+lab.CloneResource+" --promoted --node "+store+" || crm_resource --ban -r "+
		lab.CloneResource+" --master --node "+store)
	r.letIn()
	t.Run("diverged", r.rejoinArchives)
	for _, tool := range archiveTools {
		t.Run(tool.name, func(t *testing.T) { r.hasNoHole(t, tool) })
	}
}

// within has failures count for a subtest, until it ends.
func (r *reader) within(t *testing.T) {
	outer := r.t
	r.t = t
	t.Cleanup(func() { r.t = outer })
}

// archivesAgain gives the archive a segment that it has.
func (r *reader) archivesAgain(tool archiveTool, primary string) {
	name, err := r.SQL(r.ctx, primary, "select last_archived_wal from pg_stat_archiver")
	require.NoError(r.t, err)
	line := strings.NewReplacer("%p", "pg_wal/"+name, "%f", name).Replace(tool.command)
	require.NoError(r.t, lab.Await(r.ctx, askBound, time.Second, func(ctx context.Context) error {
		// pgBackRest takes one at a time
		r.as(store, tool.cron)
		res, err := r.Exec(ctx, primary, lab.ExecOptions{Dir: r.PGData()}, "su", "postgres", "-c", line)
		if err == nil && tool.refuses != (res.Code != 0) {
			err = fmt.Errorf("exit code %d: %s%s", res.Code, res.Stdout, res.Stderr)
		}
		return err
	}))
}

// rejoinArchives has a primary write what no other node gets, and what it cannot archive. It comes back diverged.
// Rejoin gives archive_command what is before the fork, and leaves the rest in the old data.
func (r *reader) rejoinArchives(t *testing.T) {
	r.within(t)
	r.archiveBy(archiveTools[0])
	old, err := r.Primary(r.ctx)
	require.NoError(t, err)
	r.as(old, "touch /tmp/hold")
	shared, err := r.SQL(r.ctx, old, "select pg_walfile_name(pg_switch_wal()) from pg_create_restore_point('shared')")
	require.NoError(t, err)
	_, err = r.SQL(r.ctx, old, "create table shared ()") // a standby has the segment before, too
	require.NoError(t, err)
	require.NoError(t, r.SetFencing(r.ctx, lab.FencingMode{Delay: 5 * time.Second})) // at once it might write nothing
	require.NoError(t, r.Cut(r.ctx, old))
	_, err = r.SQL(r.ctx, old,
		"set synchronous_commit = local; create table alone as select generate_series(1, 1000) as n")
	require.NoError(t, err)
	name, err := r.SQL(r.ctx, old, "select pg_walfile_name(pg_switch_wal())")
	require.NoError(t, err)
	require.NoError(t, r.await([]string{"elsewhere " + old, "fenced " + old}))
	require.NoError(t, r.SetFencing(r.ctx, lab.FencingMode{}))
	require.NoError(t, r.Heal(r.ctx, old))
	require.NoError(t, r.await([]string{"online " + old, "stopped " + old, "idle"}))
	r.as(old, "rm -f /tmp/hold")
	said, err := r.Run(r.ctx, old, "pgsqlms", "rejoin", "--yes", "--checkpoint")
	require.NoError(t, err, said)
	t.Log(said)
	require.Contains(t, said, "archive_command gets")
	require.Contains(t, said, "is not complete, and in no archive")
	require.Contains(t, said, "pg_wal/"+name[:8])
	require.Contains(t, said, "archive_command does not get")
	r.as(store, "cd /var/lib/postgresql/archive && test -f "+shared+" && test ! -e "+name)
	r.as(old, "test -f "+r.PGData()+".before-rejoin-*/pg_wal/"+name)
	require.NoError(t, r.WaitWhole(r.ctx))
}

// archiveBy has the nodes archive in a way.
func (r *reader) archiveBy(tool archiveTool) {
	r.t.Helper()
	for _, n := range r.Nodes() {
		r.as(n.Name, "mkdir -p /run/sshd; pgrep -x sshd || /usr/sbin/sshd; rm -f /tmp/hold; "+r.words(tool.set))
	}
	require.NoError(r.t, r.ConfigurePostgres(r.ctx, map[string]string{
		"archive_command": "test ! -e /tmp/hold && " + tool.command,
	}))
}

// letIn has the nodes run commands on each other, with one key for all.
func (r *reader) letIn() {
	r.as("n1", "ssh-keygen -q -t ed25519 -N '' -f /root/key")
	key, err := r.ReadFile("n1", "/root/key")
	require.NoError(r.t, err)
	public, err := r.ReadFile("n1", "/root/key.pub")
	require.NoError(r.t, err)
	for _, n := range r.Nodes() {
		for _, user := range []string{"postgres", "barman"} {
			dir := "/var/lib/" + strings.Replace(user, "postgres", "postgresql", 1) + "/.ssh"
			r.as(n.Name, "install -d -m 0700 -o "+user+" "+dir)
			require.NoError(r.t, r.WriteFile(n.Name, dir+"/id_ed25519", key, 0o600, user))
			require.NoError(r.t, r.WriteFile(n.Name, dir+"/authorized_keys", public, 0o600, user))
			require.NoError(r.t,
				r.WriteFile(n.Name, dir+"/config", []byte("StrictHostKeyChecking no\nLogLevel ERROR\n"), 0o600, user))
		}
	}
}

func (r *reader) hasNoHole(t *testing.T, tool archiveTool) {
	r.within(t)
	r.archiveBy(tool)
	old, err := r.Primary(r.ctx)
	require.NoError(t, err)
	r.as(store, r.words(tool.backup))
	_, err = r.SQL(r.ctx, old,
		"drop table if exists written; create table written (what text, at timestamptz default clock_timestamp())")
	require.NoError(t, err)
	write := func(text string) {
		t.Helper()
		node, err := r.Primary(r.ctx)
		require.NoError(t, err)
		_, err = r.SQL(r.ctx, node, "insert into written values ('"+text+"')")
		require.NoError(t, err)
	}
	moment := func() string {
		t.Helper()
		at, err := r.SQL(r.ctx, store, "select clock_timestamp()")
		require.NoError(t, err)
		time.Sleep(10 * time.Millisecond) // what is written next is later
		return at
	}
	write("archived")
	r.archived(tool, old)
	r.archivesAgain(tool, old)
	r.as(old, "touch /tmp/hold")
	for n := range 4 {
		write(fmt.Sprintf("held up %d", n))
		_, err := r.SQL(r.ctx, old, "select pg_switch_wal()")
		require.NoError(t, err)
	}
	before := moment()
	write("after the first moment")
	require.NoError(t, r.KillNode(r.ctx, old))
	require.NoError(t, r.await([]string{"primary " + map[string]string{"n1": "n2", "n2": "n1"}[old]}))
	write("after the failover")
	after := moment()
	write("after the last moment")
	now, err := r.Primary(r.ctx)
	require.NoError(t, err)
	r.archived(tool, now)
	r.as(store, tool.after)
	require.Equal(t, "archived,held up 0,held up 1,held up 2,held up 3", r.restored(tool, before))
	require.Equal(t, "archived,held up 0,held up 1,held up 2,held up 3,after the first moment,after the failover",
		r.restored(tool, after))
	require.NoError(t, r.WaitWhole(r.ctx))

	r.restartAllBut(now, old)
	write("after the power loss")
	last := moment()
	write("at the end")
	// it offers the earlier timelines again
	r.archivedWhere(tool, old, "left(w.name, 8) = left(pg_walfile_name(pg_current_wal_lsn()), 8)")
	r.as(store, tool.after)
	require.Regexp(t, "after the last moment,after the power loss$", r.restored(tool, last))
	require.Regexp(t, "after the last moment,after the power loss,at the end$", r.restored(tool, ""))
	// it parses the history files
	r.as(store, "! barman list-backups main 2>/dev/null | grep -q . || su barman -c 'barman show-backup main latest'")
	require.NoError(t, r.Boot(r.ctx, now))
	require.NoError(t, r.WaitWhole(r.ctx))
}

// restartAllBut takes the power from all nodes, and leaves the primary's off. It returns when the next primary has
// skipped timeline numbers, and has seen to their history files.
func (r *reader) restartAllBut(primary, next string) {
	r.t.Helper()
	require.NoError(r.t, r.SetFencing(r.ctx, lab.FencingMode{Reboot: -1}))
	for _, node := range []string{store, next, primary} {
		require.NoError(r.t, r.KillNode(r.ctx, node))
	}
	for _, node := range []string{store, next} {
		require.NoError(r.t, r.Boot(r.ctx, node))
		r.as(node, "mkdir -p /run/sshd; /usr/sbin/sshd; rm -f /tmp/hold")
	}
	require.NoError(r.t, r.await([]string{"primary " + next}))
	require.NoError(r.t, r.SetFencing(r.ctx, lab.FencingMode{Reboot: reboot}))
	const lastSkipped = `select upper(lpad(to_hex(('x' || left(pg_walfile_name(pg_current_wal_lsn()), ` +
		`8))::bit(32)::int - 1), 8, '0'))`
	skipped, err := r.SQL(r.ctx, next, lastSkipped)
	require.NoError(r.t, err)
	r.as(next, "grep -q skipped "+r.PGData()+"/pg_wal/"+skipped+".history")
	require.NoError(r.t, lab.Await(r.ctx, stateBound, time.Second, func(ctx context.Context) error {
		_, err := r.Run(ctx, next, "sh", "-ec", "cd "+r.PGData()+
			"/pg_wal; for f in $(grep -l skipped *.history); do test -e archive_status/$f.pgsqlms; done")
		return err
	}))
}

func (r *reader) words(script string) string {
	return "vip=" + r.VIP() + " pgdata=" + r.PGData() + "; " + script
}

// unarchivedSQL names the segments in a primary's pg_wal, on whatever timeline, that the archive has not.
const unarchivedSQL = `select string_agg(w.name, ' ' order by w.name) from pg_ls_waldir() w
where w.name ~ '^[0-9A-F]{24}$'
  and not exists (select from pg_ls_waldir() l where l.name > w.name and substr(l.name, 9) = substr(w.name, 9)) -- its timeline was left
  and not exists (select from pg_ls_archive_statusdir() s where s.name = w.name || '.done')`

// archived waits until the archive has all that a primary has written.
func (r *reader) archived(tool archiveTool, primary string) {
	r.t.Helper()
	r.archivedWhere(tool, primary, "true")
}

// archivedWhere waits only for the files w that meet a condition.
func (r *reader) archivedWhere(tool archiveTool, primary, condition string) {
	r.t.Helper()
	last, err := r.SQL(r.ctx, primary, "select pg_walfile_name(pg_switch_wal())")
	require.NoError(r.t, err)
	err = lab.Await(r.ctx, stateBound, 4*time.Second, func(ctx context.Context) error {
		r.as(store, tool.cron)
		left, err := r.SQL(ctx, primary, unarchivedSQL+" and w.name <= '"+last+"' and "+condition)
		if err == nil && left != "" {
			err = errors.New("not archived: " + left)
		}
		return err
	})
	require.NoError(r.t, err)
}

// restored is what stands in the table after a restore up to a moment, from nothing but the archive.
func (r *reader) restored(tool archiveTool, target string) string {
	r.t.Helper()
	const place = "/var/lib/postgresql/new"
	r.as(store, "new="+place+" target='"+target+"'\nrm -rf $new\n"+tool.restore+`
cat >> $new/postgresql.conf <<END
port = 5555
listen_addresses = ''
max_wal_senders = 10
END
echo 'local all all trust' > $new/pg_hba.conf
chown -R postgres $new`)
	r.as(store, "su postgres -c '"+r.PGBin()+"/pg_ctl -w -t 60 -l /tmp/restored.log -D "+place+
		" start' || { tail -n 40 /tmp/restored.log; exit 1; }")
	defer r.as(store, "su postgres -c '"+r.PGBin()+"/pg_ctl -w -m immediate -D "+place+" stop'")
	var said string
	err := lab.Await(r.ctx, stateBound, lookEvery, func(ctx context.Context) error {
		res, err := r.Exec(ctx, store, lab.ExecOptions{}, "su", "postgres", "-c",
			`psql -p 5555 -XAtqc "select case when not pg_is_in_recovery() then (select string_agg(what, ',' order `+
				`by at) from written) end"`)
		if said = strings.TrimSpace(res.Stdout); err == nil && said == "" {
			err = errors.New("it still recovers: " + res.Stderr)
		}
		return err
	})
	if err != nil {
		r.as(store, "tail -n 30 /tmp/restored.log >&2; exit 1")
	}
	return said
}

func (r *reader) primary(t *testing.T) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(r.ctx, stateBound)
	defer cancel()
	require.NoError(t, r.WaitWhole(ctx))
	node, err := r.Primary(ctx)
	require.NoError(t, err)
	return node
}
