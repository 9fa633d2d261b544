package syncrep

import (
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/attribute"
	"pgsqlms/internal/agent/peers"
	"pgsqlms/internal/agent/record"
	"pgsqlms/internal/agent/score"
	"pgsqlms/internal/agent/server"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/pg/query"
)

// ListSetting is the PostgreSQL setting that holds the list.
const ListSetting = query.StandbyNamesSetting

const (
	// maxJoinLag is how many bytes a standby may still have to flush when commits begin to wait for it.
	maxJoinLag = 16 << 20

	// stoppedWait is how long a standby must be stopped before a monitor removes it from the list, because most are
	// started again. The notification after a stop knows whether that will happen.
	stoppedWait = 3 * time.Second

	// behindWait is how long a standby must be far behind before sync=prefer lets commits continue without it. Most
	// catch up sooner, and a primary without a synchronous standby cannot be replaced.
	behindWait = 15 * time.Second

	// steadyInterval is the time between two queries to Pacemaker while the standbys that stream match the list,
	// because a standby that has lost power may still look connected. changedInterval is the same while they do not
	// match.
	steadyInterval  = 15 * time.Second
	changedInterval = 2 * time.Second

	// fixedPause is how long the setting is left alone after it was found in start_opts. Only a restart changes that.
	fixedPause = 10 * time.Minute

	// unsupportedWait is how long a standby may stream without the attribute keeps-list before the primary warns about
	// it.
	unsupportedWait = 30 * time.Second

	// probeInterval is the time between two probes of a stopped instance that has yet to store the record. Each costs a
	// transition.
	probeInterval = 10 * time.Second

	// storeWait is how long the primary waits for nodes to store a record before it warns, and the time between two
	// warnings.
	storeWait = 30 * time.Second
)

// Changer changes the list of synchronous standbys in an order that loses no commit.
type Changer struct {
	action.Env
	State      state.Section[State]
	Peers      *peers.View
	Server     *server.View
	Scores     *score.Scorer
	Records    *record.Recorder
	Nodes      *peers.TopologyReader
	Attributes *attribute.Publisher
}
