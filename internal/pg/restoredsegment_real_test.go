//go:build realpg

package pg

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/pg/wal"
)

// A crashed standby replaces each of its segments with the archive's copy, while its files are read all the time.
func TestRealTheFilesShowAllWALWhileSegmentsAreRestored(t *testing.T) {
	primary := newPrimary(t)
	archive := primary.newArchive()
	primary.configure("archive_mode = on", "archive_command = 'cp %p "+archive+"/%f'")
	primary.start()
	standby := newStandby(t, primary, "b").start()
	primary.waitStreaming("b")
	for range 8 {
		primary.write()
		primary.sql("SELECT pg_switch_wal()")
	}
	primary.write()
	confirmed := must(wal.ParseLSN(primary.sql("SELECT pg_current_wal_flush_lsn()")))
	standby.wait("it has all WAL", func() bool {
		return standby.sql("SELECT pg_last_wal_receive_lsn() >= '"+confirmed.String()+"'") == "t"
	})
	standby.stop(Immediate)
	primary.stop(Fast)
	standby.configure("restore_command = 'cp " + archive + "/%f %p'")
	control := must(standby.Control(t.Context()))

	replayed, lowest := make(chan struct{}), make(chan wal.LSN, 1)
	go func() {
		for low := confirmed; ; {
			select {
			case <-replayed:
			case <-t.Context().Done():
			default:
				end, _, err := standby.Backlog(t.Context(), control)
				if err != nil {
					end.LSN = 0
				}
				low = min(low, end.LSN)
				continue
			}
			lowest <- low
			return
		}
	}()
	standby.start()
	standby.wait("it has replayed all WAL", func() bool {
		return standby.sql("SELECT pg_last_wal_replay_lsn() >= '"+confirmed.String()+"'") == "t"
	})
	close(replayed)
	assert.Equal(t, confirmed, <-lowest)
}
