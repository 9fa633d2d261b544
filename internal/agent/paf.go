package agent

import (
	"context"

	"pgsqlms/metadata"
)

// yieldToPAF turns off what is on only by default, as long as another node runs PAF. That node would neither keep the
// list of synchronous standbys nor the slots after its promotion, and the user may yet go back to PAF.
//
// Only the actions that could begin to manage something ask Pacemaker. The others go by the last answer.
func (a *agent) yieldToPAF(ctx context.Context) {
	begins := a.Req.Action == metadata.Start || a.Req.Action == metadata.Promote || a.Req.Recurring()
	synchronous := func() bool { return a.Records.Stored().Record.Synchronous() }
	if begins && a.Req.Node() != "" && a.Conf.MayYieldToPAF(a.Req.Request) {
		a.PAF.Look(ctx, func() bool { return synchronous() && !a.List.WasUsersList() })
	}
	if a.PAF.Runs() {
		a.Conf.YieldToPAF(a.Req.Request, synchronous())
	}
}
