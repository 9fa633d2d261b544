package pg

import (
	"context"

	"pgsqlms/internal/pg/query"
)

// SetSlotFailover gives a primary's logical slot failover=true. PostgreSQL refuses while the slot is in use.
func (i *Instance) SetSlotFailover(ctx context.Context, slot string) error {
	c, err := i.connect(ctx, map[string]string{"replication": "database"})
	if err != nil {
		return err
	}
	defer c.Close()
	_, err = c.Query(ctx, query.SlotFailoverCommand(slot))
	return err
}
