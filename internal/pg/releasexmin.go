package pg

import (
	"context"
	"encoding/binary"
	"math/bits"

	"github.com/jackc/pgx/v5/pgproto3"
)

// idleFeedback returns the feedback of a standby without queries: no time, no xmin, then catalog_xmin and its epoch
// (PostgreSQL, "Streaming Replication Protocol", Hot standby feedback message).
func idleFeedback(catalogXmin uint64) []byte {
	message := append([]byte{'h'}, make([]byte, 8+4+4)...)
	return binary.BigEndian.AppendUint64(message, bits.RotateLeft64(catalogXmin, 32))
}

// ReleaseXmin clears an inactive slot's xmin and sets its catalog_xmin; 0 clears that too. PostgreSQL has no function
// for this, so it sends hot standby feedback as a standby would.
func (i *Instance) ReleaseXmin(ctx context.Context, slot string, catalogXmin uint64) error {
	c, err := i.connect(ctx, map[string]string{"replication": "database"})
	if err != nil {
		return err
	}
	defer c.Close()
	_, at, err := c.Identify(ctx)
	if err != nil {
		return err
	}
	if err := c.StartReplication(ctx, slot, at, at); err != nil {
		return err
	}
	c.PgConn.Frontend().Send(&pgproto3.CopyData{Data: idleFeedback(catalogXmin)})
	return c.Terminate(ctx)
}
