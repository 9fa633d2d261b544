package syncrep

import (
	"time"

	"pgsqlms/internal/agent/managed"
)

// State is what is remembered of the list.
type State struct {
	// Of a standby: its own setting is ready for a promotion, and the others know that its agent knows the parameter.
	ListReady    bool   `json:"listReady,omitempty"`
	ListReadyFor string `json:"listWish,omitempty"` // ListWanted of then

	// Of a primary: when it last asked who is there, what PostgreSQL said then, and since when standbys are stopped.
	ListCheckedAt    time.Time            `json:"listLooked,omitzero"`
	ListInputs       string               `json:"listSeen,omitempty"`
	ListStoppedSince map[string]time.Time `json:"listStopped,omitempty"`

	// ListChanging says that an action was to change the setting, and was perhaps cut short.
	ListChanging bool `json:"listChanging,omitempty"`

	ListManaged managed.Value `json:"listManaged,omitzero"`

	ListByDefault bool `json:"listByDefault,omitempty"` // see mayChangeList

	// ListFixedAt is when the server was last found to have the setting from its command line.
	ListFixedAt time.Time `json:"listFixed,omitzero"`

	// Since when standbys stream whose agent does not know the parameter, and whether that was said.
	ListOlderAgentSince  time.Time `json:"listUntold,omitzero"`
	ListOlderAgentLogged bool      `json:"listUntoldSaid,omitempty"`

	ListAwaitedSince time.Time `json:"listAwaited,omitzero"` // see confirmed

	Outranked bool `json:"outranked,omitempty"` // see OutrankLostPrimary

	// KnowsLastPromotion says that no other node can have been promoted that this one does not know of; see recordForElection.
	KnowsLastPromotion bool `json:"inTouch,omitempty"`
}

func (s State) KeptByStart() State { return State{KnowsLastPromotion: s.KnowsLastPromotion} }

// KeptByStop returns what holds after the instance was down. inTouch is StaysInTouch's answer.
func (s State) KeptByStop(inTouch bool) State {
	return State{KnowsLastPromotion: s.KnowsLastPromotion && inTouch}
}

// Republish makes the next monitor prepare the list again, after Pacemaker has been down on this node.
func (sy *Keeper) Republish() {
	sy.state.Update(func(m *State) { m.ListReady, m.KnowsLastPromotion = false, false })
}
