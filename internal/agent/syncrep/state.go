package syncrep

import (
	"time"

	"pgsqlms/internal/agent/server"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/wal"
)

// State is what the last actions found out about the list.
type State struct {
	// On a standby: action.Config.WantedList and the excluded nodes, when it last prepared its setting.
	ListReadyFor string `json:"listWish,omitempty"`

	// On a primary: when it last asked Pacemaker for the nodes, the standbys and the list at that time, and since when
	// each standby has been stopped or far behind.
	ListCheckedAt time.Time            `json:"listLooked,omitzero"`
	ListInputs    string               `json:"listSeen,omitempty"`
	ListAwaySince map[string]time.Time `json:"listStopped,omitempty"`

	// ListChosenAt is where the primary's WAL ended when it last chose another list; see isFarBehind.
	ListChosenAt wal.LSN `json:"listChosen,omitempty"`

	ListOutsiders map[string]Outsider `json:"listOutsiders,omitempty"` // on a primary, by name

	// ListChanging means that an action began to change the setting, and may have been interrupted.
	ListChanging bool `json:"listChanging,omitempty"`

	ListManaged server.ManagedValue `json:"listManaged,omitzero"` // the value that the agent has set

	// Who has set the list, and the query.Status.ConfigLoaded for which that holds.
	ListAuthor   query.Authorship `json:"listAuthor,omitzero"`
	ListAuthorAt string           `json:"listAuthorAt,omitempty"`

	ListByDefault bool `json:"listByDefault,omitempty"` // see mayChangeList

	// ListFixedAt is when the setting was last found on the server's command line.
	ListFixedAt time.Time `json:"listFixed,omitzero"`

	// Since when standbys without keeps-list have been streaming, and whether that has been logged.
	ListUnsupportedSince  time.Time `json:"listUntold,omitzero"`
	ListUnsupportedLogged bool      `json:"listUntoldSaid,omitempty"`

	// When the wait for the standbys to store a record began or was last warned about, and when stopped instances were
	// last probed.
	ListAwaitedSince time.Time `json:"listAwaited,omitzero"`
	ListProbedAt     time.Time `json:"listProbed,omitzero"`

	// When keepMajority has last asked the cluster, and whether it has found an obstacle.
	MajorityCheckedAt time.Time `json:"majorityChecked,omitzero"`
	MajorityRuledOut  bool      `json:"majorityRuledOut,omitempty"`

	Outranked bool `json:"outranked,omitempty"` // see OutrankLostPrimary

	// KnowsLastPromotion means that no node can have been promoted without this node knowing; see RecordForElection.
	KnowsLastPromotion bool `json:"inTouch,omitempty"`
}

// KeptByStart returns the part of the state that is still valid after a start, a stop or a promotion.
func (s State) KeptByStart() State {
	return State{KnowsLastPromotion: s.KnowsLastPromotion, ListAuthor: s.ListAuthor, ListAuthorAt: s.ListAuthorAt}
}

// KeptByStop returns what is still valid after the instance was down. noOtherPrimary means that no other node was
// promoted then.
func (s State) KeptByStop(noOtherPrimary bool) State {
	return State{KnowsLastPromotion: s.KnowsLastPromotion && noOtherPrimary}
}
