package query

import (
	"context"
	"strconv"

	"pgsqlms/internal/pg/conninfo"
)

// WALSender describes a WAL sender process of this instance and the client it serves.
type WALSender struct {
	PID     int
	Name    string // application_name; a standby of the cluster uses its node's name
	Address string // empty for a Unix socket
	User    string
	Slot    string // the replication slot it uses, if any
	Logical bool   // a subscription or another logical decoding client
}

const walSendersSQL = `SELECT r.pid, r.application_name, pg_catalog.host(r.client_addr), r.usename, s.slot_name,
    s.slot_type = 'logical'
FROM pg_catalog.pg_stat_replication AS r LEFT JOIN pg_catalog.pg_replication_slots AS s ON s.active_pid = r.pid`

// WALSenders returns the server's WAL senders.
func (c *Conn) WALSenders(ctx context.Context) ([]WALSender, error) {
	return c.queryWALSenders(ctx, walSendersSQL)
}

func (c *Conn) queryWALSenders(ctx context.Context, sql string) ([]WALSender, error) {
	tables, err := c.Query(ctx, sql)
	if err != nil || len(tables) != 1 {
		return nil, err
	}
	var all []WALSender
	for _, r := range tables[0] {
		pid, err := strconv.Atoi(r.Text(0))
		if err != nil {
			return nil, err
		}
		all = append(all, WALSender{
			PID: pid, Name: r.Text(1), Address: r.Text(2), User: r.Text(3), Slot: r.Text(4), Logical: r.Bool(5),
		})
	}
	return all, nil
}

// noLoginTestSQL leaves the connections of TryStandbyLogin and conninfo.OpenInWALSender out of pg_stat_replication.
const noLoginTestSQL = `(state = 'startup' AND application_name = '` + conninfo.ApplicationName + `') IS NOT TRUE`
