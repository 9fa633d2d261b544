package agent

import (
	"sync"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
)

type electionVoter struct {
	req        *request
	conf       *config
	log        *ocf.Logger
	crm        system.Cluster
	db         system.Postgres
	host       system.Host
	state      section[voteState]
	journal    *journal
	background *sync.WaitGroup
	dir        *runFiles
	peers      *peerView
	status     *statusReporter
	server     *serverControl
	scores     *scoreKeeper
	cause      *causeFinder
	records    *recordKeeper
	list       *listKeeper
	ballots    *ballotBox
	receiver   *receiverHold

	lost         election.Loss // what the election says that this node lacks
	stopsInDoubt bool          // more nodes may be stopped than the lists say, see completeStops
	term         election.Term // that the election has the promotion begin
}

func newElectionVoter(
	req *request, conf *config, log *ocf.Logger, crm system.Cluster, db system.Postgres, host system.Host,
	state section[voteState], journal *journal, background *sync.WaitGroup, dir *runFiles, peers *peerView,
	status *statusReporter, server *serverControl, scores *scoreKeeper, cause *causeFinder, records *recordKeeper,
	list *listKeeper, ballots *ballotBox, receiver *receiverHold,
) *electionVoter {
	return &electionVoter{
		req: req, conf: conf, log: log, crm: crm, db: db, host: host, state: state, journal: journal,
		background: background, dir: dir, peers: peers, status: status, server: server, scores: scores, cause: cause,
		records: records, list: list, ballots: ballots, receiver: receiver,
	}
}
