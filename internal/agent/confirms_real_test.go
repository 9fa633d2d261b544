//go:build realpg

package agent

import (
	"context"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/diverge"
	"pgsqlms/internal/agent/judge"
	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/agent/vote/hold"
	"pgsqlms/internal/command"
	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
)

// divergedPair is a primary c, and the one of before, b, which crashed with WAL that nobody else has.
func divergedPair(t *testing.T) (old, primary realInstance) {
	old = realInstance{realAgent(t, "")}
	old.down(t, pg.Fast)
	primary = old.copied(t)
	require.NoError(t, old.server.StartStandby(t.Context()))
	old.promoted(t)
	old.sql(t, "CREATE TABLE alone AS SELECT generate_series(1, 100000)")
	old.down(t, pg.Kill)

	require.NoError(t, primary.server.StartStandby(t.Context()))
	primary.promoted(t)
	primary.sql(t, "CREATE TABLE pad AS SELECT generate_series(1, 3000)")
	primary.down(t, pg.Fast)
	require.NoError(t, primary.server.StartStandby(t.Context()))
	primary.promoted(t)
	old.configure(t, "primary_conninfo = 'host="+primary.conf.Host+" port=5432 user=postgres application_name=b'\n")
	old.crm.(*fakeCluster).promoted = []string{"c"}
	return old, primary
}

// finalRecord is what the new primary's first monitor writes.
func finalRecord(t *testing.T, primary realInstance, node string) string {
	h, err := primary.db.History(3)
	require.NoError(t, err)
	begun, err := election.ParseRecord(begunRecord(t, primary, node))
	require.NoError(t, err)
	return begun.Promoted(node, h, election.Rule{}).String()
}

// commitsWait says whether they go by synchronous_standby_names as it is now.
func (a realInstance) commitsWait(t *testing.T) bool {
	conn, err := a.db.Connect(t.Context())
	require.NoError(t, err)
	defer conn.Close()
	at, err := conn.CommitsWaitFrom(t.Context())
	require.NoError(t, err)
	return at != 0
}

// hangingCommit begins one that waits for a standby, and says how it ended.
func (a realInstance) hangingCommit(t *testing.T) (ended <-chan struct{}) {
	a.configure(t, "synchronous_standby_names = 'ANY 1 (a, b)'\n")
	require.NoError(t, a.db.Reload(t.Context()))
	require.Eventually(t, func() bool {
		return a.sql(t, "SHOW synchronous_standby_names") != "" && a.commitsWait(t)
	}, time.Minute, timing.PollInterval)
	client, err := command.Start(t.Context(), command.Cmd{
		Path: filepath.Join(a.conf.BinDir, "psql"), Args: []string{"-h", a.conf.Host, "-Xc", "CREATE TABLE acknowledged ()", "postgres"}, User: &a.conf.User,
	})
	require.NoError(t, err)
	t.Cleanup(func() { _ = syscall.Kill(client.Pid, syscall.SIGKILL); <-client.Done() })
	require.Eventually(t, func() bool {
		return a.sql(t, "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'SyncRep'") == "1"
	}, time.Minute, timing.PollInterval)
	return client.Done()
}

// startAfterLook is what a start does with a configuration that is right.
func (a realInstance) startAfterLook(t *testing.T) error {
	t.Helper()
	if err := a.divergence.RefuseLeft(t.Context()); err != nil {
		return err
	}
	return a.server.StartStandby(t.Context())
}

// knowsOnly puts a record into the CIB, and has the node forget those that it has seen.
func (a realInstance) knowsOnly(record string) {
	a.crm.(*fakeCluster).property, a.disk = record, &fakeDisk{}
	a.wire()
	a.remember(func(m *actionState) { m.Record = "" })
}

func stillHangs(t *testing.T, ended <-chan struct{}) {
	t.Helper()
	select {
	case <-ended:
		t.Fatal("the commit was acknowledged")
	case <-time.After(time.Second):
	}
}

// The record says where the old timeline was left, and the log on the disk goes on from there: the instance is not started.
func TestRealDivergedStartConfirmsNothing(t *testing.T) {
	old, primary := divergedPair(t)
	ended := primary.hangingCommit(t)
	cluster := old.crm.(*fakeCluster)
	for what, record := range map[string]string{
		"the record tells":                     finalRecord(t, primary, "c"),
		"the promotion is not written down":    begunRecord(t, primary, "c"),
		"there is no record":                   "",
		"the record is of a primary of before": finalRecord(t, primary, "z"),
	} {
		t.Run(what, func(t *testing.T) {
			old.knowsOnly(record)
			err := old.startAfterLook(t)
			require.ErrorContains(t, err, "diverged: left timeline ")
			p, err := old.db.Processes()
			require.NoError(t, err)
			assert.Zero(t, p.Postmaster, "nothing was started")
			stillHangs(t, ended)
		})
	}

	// The record cannot be read, and the primary tells.
	old.conf.SyncGuard, cluster.property = true, "serial=x"
	require.ErrorContains(t, old.startAfterLook(t), "diverged: left timeline ")

	// The primary cannot be asked, and the record tells.
	old.knowsOnly(finalRecord(t, primary, "c"))
	old.configure(t, "primary_conninfo = 'host=/nowhere'\n")
	err := old.startAfterLook(t)
	require.ErrorContains(t, err, "diverged: left timeline ")

	// The trap: PostgreSQL itself would have it acknowledged.
	old.configure(t, "primary_conninfo = 'host="+primary.conf.Host+" port=5432 user=postgres application_name=b'\n")
	require.NoError(t, old.server.StartStandby(t.Context()))
	select {
	case <-ended:
	case <-time.After(time.Minute):
		t.Error("PostgreSQL does not confirm it by itself, this test proves nothing")
	}
}

// A standby that started while there was no primary meets one whose log it has left: it stays halted, and is refused.
func TestRealDivergedAtThePromotion(t *testing.T) {
	old, primary := divergedPair(t)
	old.needsReload(t)
	ended := primary.hangingCommit(t)
	address := primary.conf.Host
	old.configure(t, "primary_conninfo = 'host=/nowhere'\n")
	require.NoError(t, old.server.StartStandby(t.Context()))
	old.req.Notify.Promote = []string{"c"}
	old.crm.(*fakeCluster).property = begunRecord(t, primary, "c")
	require.NoError(t, old.receiver.Note(hold.HaltedReceiver{Given: time.Now()}))
	require.Eventually(t, func() bool { halted, err := old.db.HaltReceiver(t.Context()); return err == nil && halted }, time.Minute, timing.PollInterval)
	old.configure(t, "primary_conninfo = 'host="+address+" port=5432 user=postgres application_name=b'\n")
	require.NoError(t, old.db.Reload(context.Background()))
	stillHangs(t, ended)
	require.Eventually(t, func() bool { return old.sql(t, "SHOW primary_conninfo") != "host=/nowhere" }, time.Minute, timing.PollInterval)
	require.NoError(t, old.receiver.Note(hold.HaltedReceiver{Given: time.Now()}))
	_, err := old.receiver.Follow(t.Context())
	require.NoError(t, err)
	stillHangs(t, ended)
	p, bound := old.receiver.Current()
	require.True(t, bound && p.Diverged)
	require.NoError(t, old.receiver.RefuseHalted(t.Context()), "the new primary has no record yet")
	stillHangs(t, ended)
	old.crm.(*fakeCluster).property = finalRecord(t, primary, "c")
	require.ErrorContains(t, old.receiver.RefuseHalted(t.Context()), "diverged: left timeline ")

	require.NoError(t, old.receiver.Note(hold.HaltedReceiver{}))
	old.receiver.ReleaseForgotten(t.Context())
	require.True(t, old.receiver.StaysHalted() && old.halted(t), "the vote has run out, and the record tells")

	require.NoError(t, os.WriteFile(filepath.Join(old.conf.DataDir, "pg_hba.conf"), []byte("local all all reject\n"), 0o600))
	require.NoError(t, old.db.Reload(t.Context()))
	require.Eventually(t, func() bool { _, err = old.server.Status(t.Context()); return pg.IsAuth(err) }, time.Minute, timing.PollInterval)
	_, err = old.monitorRefused(t.Context(), judge.Observation{Asked: err}, ocf.Success)
	require.ErrorContains(t, err, "diverged: left timeline ")

	primary.sql(t, "SET synchronous_commit = local; ALTER ROLE postgres NOLOGIN")
	require.NoError(t, old.receiver.RefuseHalted(t.Context()))
	assert.True(t, old.halted(t), "a primary that refuses the connection has said nothing of its log")
}

// The promise may be ended while the process that it has left is halting the receiver again. Nobody else would wake it.
func TestRealNothingStaysHaltedWithoutAPromise(t *testing.T) {
	a := realInstance{realAgent(t, "")}
	a.down(t, pg.Fast)
	a.configure(t, "primary_conninfo = 'host=/nowhere'\n")
	require.NoError(t, a.server.StartStandby(t.Context()))
	require.NoError(t, a.receiver.Note(hold.HaltedReceiver{Given: time.Now()}))
	done := make(chan error, 1)
	go func() { _, err := a.receiver.Follow(t.Context()); done <- err }()
	require.Eventually(t, func() bool { return a.halted(t) }, time.Minute, timing.PollInterval)
	a.receiver.File().Remove()
	require.NoError(t, <-done)
	require.Eventually(t, func() bool { return !a.halted(t) }, 10*time.Second, timing.PollInterval)
}

// halted says whether a process of the server is stopped.
func (a realInstance) halted(t *testing.T) bool {
	p, err := a.db.Processes()
	require.NoError(t, err)
	return len(p.Frozen) > 0
}

// WAL that is not the new primary's and was not replayed yet, and a record that cannot be read, do not let a receiver connect.
func TestRealReceiverStaysHaltedInDoubt(t *testing.T) {
	a := realInstance{realAgent(t, "")}
	a.conf.SyncGuard = true
	for record, d := range map[string]pg.Divergence{"": {Pending: true}, "garbage": {}} {
		a.crm.(*fakeCluster).property = record
		given := hold.HaltedReceiver{Given: time.Now()}
		require.NoError(t, a.receiver.Note(given))
		require.Eventually(t, func() bool { _, err := a.db.HaltReceiver(t.Context()); return err == nil && a.halted(t) }, time.Minute, timing.PollInterval)
		a.receiver.ResumeOnNewPrimary(t.Context(), given, pg.Upstream{Divergence: &d})
		assert.True(t, a.receiver.StaysHalted() && a.halted(t), "record %q", record)
	}
	a.req.Request = recurringMonitor()
	require.NoError(t, a.standby.Watch(t.Context(), pg.Status{InRecovery: true, Receiver: &pg.Receiver{Status: "streaming"}}))
	assert.True(t, a.remembered().NotStreaming, "whatever the halted receiver has last said of itself")
}

func TestRealAVoteHaltsTheReceiver(t *testing.T) {
	a := realInstance{realAgent(t, "")}
	require.Eventually(t, func() bool { return a.receiver.HaltForVote(t.Context()) == nil && a.halted(t) }, 30*time.Second, timing.PollInterval)
	a.receiver.Release()
}

func TestRealWALAfterTheVoteRefusesThePromotion(t *testing.T) {
	a := realInstance{realAgent(t, "")}
	a.req.Request = recurringMonitor()
	holds, err := a.server.WalPosition(t.Context())
	require.NoError(t, err)
	vote := election.Vote{Node: "b", Position: holds.End}
	require.NoError(t, a.voter.CheckNoNewWAL(t.Context(), vote, nil, nil))
	vote.Position.LSN--
	var refusal *ocf.Error
	require.ErrorAs(t, a.voter.CheckNoNewWAL(t.Context(), vote, nil, nil), &refusal)
	require.Equal(t, reason.Moved.Name, refusal.Name)
}

// The last primary is promoted again, by what this node remembers. It goes on streaming only if that is so, and it can follow.
func TestRealOnlyWhoFollowsTheLastPrimaryIsNotHalted(t *testing.T) {
	old, primary := divergedPair(t)
	old.configure(t, "primary_conninfo = 'host=/nowhere'\n")
	require.NoError(t, old.server.StartStandby(t.Context()))
	require.Eventually(t, func() bool { s, err := old.server.WalPosition(t.Context()); return err == nil && s.Whole() }, time.Minute, timing.PollInterval)
	old.req.Request = recurringMonitor()
	old.req.Notify = ocf.Notification{Active: []string{"b", "c"}, Unpromoted: []string{"b", "c"}, Promote: []string{"c"}}
	h, err := old.server.History(2)
	require.NoError(t, err)
	of := func(node string) string { return (*election.Record)(nil).Promoted(node, h, election.Rule{}).String() }
	for name, c := range map[string]struct {
		remembered, record string
		halts              bool
	}{
		"it is so":                   {of("c"), of("c"), false},
		"another was promoted since": {of("c"), of("a"), true},
		"it has left that log":       {finalRecord(t, primary, "c"), finalRecord(t, primary, "c"), true},
	} {
		old.receiver.Release()
		old.knowsOnly(c.record)
		old.remember(func(m *actionState) { m.Record, m.Voted = c.remembered, true })
		require.NoError(t, old.voter.BeforePromote(t.Context()), name)
		_, bound := old.receiver.Current()
		assert.Equal(t, c.halts, bound, name)
		old.standby.ClearTrouble(t.Context())
		assert.NotEmpty(t, old.crm.(*fakeCluster).private["b ballot-pgsqld"], "%s: a monitor that finds it streaming leaves this vote", name)
	}
	old.receiver.Release()
}

// Nobody votes in a switchover, so nothing else would keep it from the new primary.
func TestRealDivergedStartInASwitchover(t *testing.T) {
	old, primary := divergedPair(t)
	old.crm.(*fakeCluster).property = finalRecord(t, primary, "c")
	old.req.Request = ocf.ParseRequest([]string{"start"}, []string{
		"OCF_RESOURCE_INSTANCE=pgsqld", "OCF_RESKEY_CRM_meta_on_node=b", "OCF_RESKEY_CRM_meta_notify_start_uname=b",
		"OCF_RESKEY_CRM_meta_notify_master_uname=c", "OCF_RESKEY_CRM_meta_notify_demote_uname=c", "OCF_RESKEY_CRM_meta_notify_promote_uname=a",
	}, time.Now())
	require.Equal(t, election.Switchover, old.req.Transition().Kind)
	require.ErrorContains(t, old.divergence.RefuseLeft(t.Context()), "diverged: left timeline ")
}

// Of gigabytes only the beginning is read in time.
func TestRealALongLogIsReadAtTheFork(t *testing.T) {
	old, primary := divergedPair(t)
	record, err := election.ParseRecord(finalRecord(t, primary, "c"))
	require.NoError(t, err)
	held, h, err := old.server.WalPositionOnDisk(t.Context())
	require.NoError(t, err)
	left := diverge.LeftAt(&record, h, held.End)
	require.NotNil(t, left)
	held.End, held.Read = left.Left, false
	held.End.LSN -= 8
	require.Nil(t, diverge.LeftAt(&record, h, held.End))
	require.NotNil(t, diverge.LeftAt(&record, h, old.divergence.EndPastFork(t.Context(), &record, h, held)))
}
