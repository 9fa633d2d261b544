package pg

import "context"

// RestartReceiver terminates a standby's WAL receiver, if one runs, and reports whether it did. The startup process
// then starts a new one. A receiver connecting to an address that has since moved would wait for the kernel's
// retransmissions, whose intervals double; one whose primary died would wait for wal_receiver_timeout. It needs no
// connection.
func (i *Instance) RestartReceiver(ctx context.Context) (bool, error) {
	if err := ctx.Err(); err != nil {
		return false, err
	}
	return i.EndReceiver()
}
