package sim

import (
	"context"
	"errors"
	"io"

	"pgsqlms/internal/agent"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/commands/rejoin"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/newdata"
	"pgsqlms/internal/pg/remote"
	"pgsqlms/internal/store/journal"
	"pgsqlms/metadata"
	"pgsqlms/test/sim/machine"
	"pgsqlms/test/sim/postgres"
)

// The process repair-standby is the real one. This file gives it the models, and repairfacts.go its surveys.

// rejoinLock is held while the data are being replaced.
const rejoinLock = "rejoin"

// repairNode implements rejoin.Node and rejoin.RepairJournal.
type repairNode struct {
	*cluster
	system.System
	process *machine.Process
	node    *node
	db      system.Postgres
}

func (c *cluster) repairStandby(p *machine.Process, environ []string) {
	r := &repairNode{cluster: c, System: c.system(p), process: p, node: c.of(p.Node)}
	r.db = r.Open(pg.Config{})
	lock, err := r.Host.TryLock(journal.RepairLock(journal.DefaultRecentDir, c.resource))
	if err != nil {
		return
	}
	defer lock.Close()
	rejoin.RepairOn(p.Context(), rejoin.RepairSystem{
		Cluster: c.pacemaker.ForRejoin(p), Node: r, Journal: r,
		Log:     ocf.NewLogger(metadata.Name, c.resource, nil, agentLog{c, p, io.Discard}, false),
		Request: ocf.ParseRequest([]string{metadata.RepairProcess}, environ, c.world.Now()),
	}, agent.StatusWriterOn(r.System, environ))
}

func (r *repairNode) Read() ([]journal.Entry, error) {
	if err := r.process.Call(r.process.Context(), machine.SystemIO, "ReadJournal", ""); err != nil {
		return nil, err
	}
	return r.node.host.Journal(), nil
}

func (r *repairNode) Append(e journal.Entry) error {
	err := r.process.Call(r.process.Context(), machine.SystemIO, "AppendJournal", "")
	if err == nil {
		r.node.host.StoreEntry(e)
	}
	return err
}

func (r *repairNode) data() *postgres.Rejoin {
	data := r.postgres.Rejoin(r.process)
	data.BeforeChange = func(source *machine.Node) { r.expectCommitsOn(r.of(source), r.world.Elapsed()) }
	data.Corrupts = func(how string) { r.violate(RepairCorrupts, "on %s: %s", r.node.Name, how) }
	return data
}

func (r *repairNode) OldData(survey.Instance) rejoin.OldData { return r.data() }

func (r *repairNode) Queries(survey.Instance) rejoin.InstanceQueries {
	return repairQueries{r.data(), r.db}
}

func (r *repairNode) Lock(survey.Instance) (rejoin.Work, error) {
	lock, err := r.Host.TryLock(rejoinLock)
	if err != nil {
		return nil, errors.Join(newdata.ErrRejoining, err)
	}
	return repairWork{r.data(), lock}, nil
}

// repairQueries implements rejoin.InstanceQueries. The primary always has room for a base backup.
type repairQueries struct {
	*postgres.Rejoin
	db system.Postgres
}

func (q repairQueries) Processes(context.Context) (pg.Processes, error) { return q.db.Processes() }
func (q repairQueries) Replaying(context.Context) (string, error)       { return q.db.Replaying() }

func (repairQueries) AskSize(context.Context, pg.Conninfo) (uint64, error) { return 0, nil }
func (repairQueries) TryBackup(context.Context, pg.Conninfo) error         { return nil }
func (repairQueries) RunBackupTrial(context.Context, remote.BackupTrial, pg.Conninfo) error {
	return nil
}

func (repairQueries) CheckpointAt(context.Context, pg.Conninfo) error {
	return errors.New("must be superuser or have privileges of pg_checkpoint to do CHECKPOINT")
}

// repairWork implements rejoin.Work and rejoin.InPlaceWork.
type repairWork struct {
	*postgres.Rejoin
	lock io.Closer
}

func (w repairWork) Close()                      { _ = w.lock.Close() }
func (w repairWork) InPlace() rejoin.InPlaceWork { return w }
func (repairWork) Beside() *newdata.Rejoin       { panic("the simulated repair works in place") }
