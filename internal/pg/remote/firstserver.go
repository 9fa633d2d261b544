package remote

import (
	"context"
	"fmt"
	"net"
	"strings"

	"pgsqlms/internal/pg/conninfo"
	"pgsqlms/internal/pg/wal"
)

// Server describes the server that primary_conninfo leads to.
type Server struct {
	Address  string
	System   string // its system identifier
	Timeline wal.Timeline
	End      wal.LSN // of its WAL
	Primary  bool
}

// Host returns the address without its port; empty if it has no such form.
func (s Server) Host() string {
	host, _, _ := net.SplitHostPort(s.Address)
	return host
}

// IsOn reports whether the server's host is name, or shares an address with it.
func (s Server) IsOn(ctx context.Context, name string) bool {
	host := s.Host()
	if host == "" || strings.EqualFold(host, name) {
		return host != ""
	}
	own, _ := LookupHost(ctx, host)
	theirs, _ := LookupHost(ctx, name)
	return ShareAddress(own, theirs)
}

// FirstServer queries the role and timeline of the server that this instance's WAL receiver would connect to. It uses
// no replication slot and works while the instance is down. If the server answers but refuses, Address is set along
// with the error.
func (cl *Client) FirstServer(ctx context.Context) (Server, error) {
	settings, err := cl.dir.Settings(ctx, "primary_conninfo")
	if err != nil {
		return Server{}, fmt.Errorf("%w: %s", conninfo.ErrConninfo, err.Error())
	}
	if strings.TrimSpace(settings["primary_conninfo"]) == "" {
		return Server{}, fmt.Errorf("%w: it is empty", conninfo.ErrConninfo)
	}
	c, err := cl.Libpq().ReadLeniently(ctx, settings["primary_conninfo"], cl.libpqMajor())
	if err != nil {
		return Server{}, err
	}
	configs, err := cl.Configs(ctx, c)
	if err != nil {
		return Server{}, err
	}
	conn, up, err := connectFirst(ctx, configs)
	if err != nil {
		return Server{}, err
	}
	if up.Refusal != "" {
		return Server{Address: up.Address}, fmt.Errorf("%s: %s", up.Address, up.Refusal)
	}
	defer conn.Close()
	system, end, err := conn.Identify(ctx)
	if err != nil {
		return Server{Address: up.Address}, err
	}
	standby, err := conn.IsStandby(ctx)
	return Server{Address: up.Address, System: system, Timeline: end.Timeline, End: end.LSN,
		Primary: err == nil && !standby}, err
}
