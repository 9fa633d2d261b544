//go:build realpg

package pg

import (
	"fmt"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/pg/walfile"
)

// The primary is lost when it has sent a segment to the end, and a record goes on in the next one.
func TestRealHalfSegment(t *testing.T) {
	p, s := family(t, "a", "b", "c")
	a, b, c := s[0], s[1], s[2]
	const segment = 16 << 20
	// wakes the process that writes full pages
	p.sql("BEGIN; SET LOCAL synchronous_commit = off; CREATE TABLE public.awake(); COMMIT")
	// that commit may not be written yet
	at := uint64(must(wal.ParseLSN(p.sql("SELECT pg_current_wal_insert_lsn()"))))
	// without the pages' headers
	inNextPage := (segment-at%segment)*(walfile.PageSize-24)/walfile.PageSize + 3000
	_, err := ask(t.Context(), p.open(),
		fmt.Sprintf("BEGIN; SELECT pg_logical_emit_message(false, 'pages', repeat('x', %d))", inNextPage))
	require.NoError(t, err) // the last page waits for the end of the transaction
	for _, standby := range s {
		standby.wait("a segment has been received", func() bool { return standby.status().MayHavePartialRecord() })
	}
	p.stop(Immediate)
	a.promote()
	others := map[string]*server{"b": b, "c": c}
	for name, standby := range others {
		standby.redirect(a, name)
		standby.waitLogged("is ahead of the ") // the primary refuses; the receiver of 18.6 waits for it
		require.False(t, standby.askPrimary().AtPartialRecord, "another start does not help yet")
	}
	// One of them had already received part of the new timeline's first segment.
	first := must(os.ReadFile(c.data(fmt.Sprintf("pg_wal/00000001%016X", at/segment))))
	clear(first[uint64(must(a.History(2)).Parent().End)%segment:])
	c.plant(fmt.Sprintf("pg_wal/00000002%016X", at/segment), string(first))

	require.NoError(t, a.open().SwitchSegment(t.Context()))
	a.write()
	b.waitGone() // by a PANIC
	c.wait("it is to be started again", func() bool { return c.askPrimary().AtPartialRecord })
	c.stop(Fast)
	for name, standby := range others {
		standby.start()
		a.waitStreaming(name)
		require.False(t, standby.askPrimary().AtPartialRecord)
	}
}
