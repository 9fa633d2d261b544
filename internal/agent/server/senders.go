package server

import (
	"context"
	"errors"
	"time"

	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/query"
)

const (
	// endSendersTimeout bounds the wait for walsenders to exit.
	endSendersTimeout = time.Second

	// sendersInterval is the time between two queries for the walsenders.
	sendersInterval = 50 * time.Millisecond
)

// SignalWALSendersTo tells the walsenders to end that serve the standbys of these nodes, and returns them.
func (v *View) SignalWALSendersTo(ctx context.Context, nodes []string) (senders []query.WALSender, err error) {
	senders = v.WALSendersTo(ctx, nodes)
	for _, sender := range senders {
		err = errors.Join(err, v.DB.EndSender(pg.Worker{PID: sender.PID}))
	}
	return senders, err
}

// EndWALSendersTo is SignalWALSendersTo, and waits until they are gone. why follows a node's name
// in the log. The signal is repeated: after the first one, a walsender with a full buffer blocks while it sends its error message.
func (v *View) EndWALSendersTo(ctx context.Context, nodes []string, why string) error {
	wait, cancel := context.WithTimeout(ctx, endSendersTimeout)
	defer cancel()
	return timing.Poll(wait, sendersInterval, func() (gone bool, err error) {
		senders, err := v.SignalWALSendersTo(ctx, nodes)
		for _, sender := range senders {
			v.Log.Infof("%s %s: its walsender is told to end", sender.Name, why)
		}
		return len(senders) == 0, err
	})
}
