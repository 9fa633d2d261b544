package pg

import "context"

// SetSlotFailover gives a primary's logical slot failover=true. A consumer that streams by it has to reconnect.
func (i *Instance) SetSlotFailover(ctx context.Context, slot string) error {
	c, err := i.connect(ctx, map[string]string{"replication": "database"})
	if err != nil {
		return err
	}
	defer c.Close()
	return c.SetSlotFailover(ctx, slot)
}
