package pg

import (
	"context"
	"fmt"

	"pgsqlms/internal/wal"
)

// Server is what answers where primary_conninfo leads.
type Server struct {
	Address  string
	Timeline wal.Timeline
	Primary  bool
}

// FirstServer asks the server that this instance's WAL receiver would connect to what it is. It takes no replication slot, and
// works while the instance is down.
func (i *Instance) FirstServer(ctx context.Context) (Server, error) {
	settings, err := i.Settings(ctx, "primary_conninfo")
	if err != nil {
		return Server{}, fmt.Errorf("%w: %s", ErrConninfo, err.Error())
	}
	if trimSpace(settings["primary_conninfo"]) == "" {
		return Server{}, fmt.Errorf("%w: it is empty", ErrConninfo)
	}
	conn, up, err := i.connectPrimary(ctx, settings["primary_conninfo"])
	if err != nil {
		return Server{}, err
	}
	if up.Refusal != "" {
		return Server{}, fmt.Errorf("%s: %s", up.Address, up.Refusal)
	}
	defer conn.Close()
	end, err := conn.identify(ctx)
	if err != nil {
		return Server{}, err
	}
	standby, err := conn.isStandby(ctx)
	return Server{Address: up.Address, Timeline: end.Timeline, Primary: err == nil && !standby}, err
}
