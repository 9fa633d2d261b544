package query

import (
	"fmt"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"
)

// Refusals are classified by SQLSTATE, in any language. A slot's WAL counts as removed only if that is why it was
// invalidated.
func TestCauseOfARefusal(t *testing.T) {
	slot := pgconn.PgError{
		Code: "55000", Routine: "ReplicationSlotAcquire",
		Message: "auf Replikations-Slot »n2« kann nicht mehr zugegriffen werden",
	}
	because := func(reason string) pgconn.PgError {
		said := slot
		said.Detail = "Dieser Replikations-Slot wurde wegen »" + reason + "« ungültig gemacht."
		return said
	}
	for _, c := range []struct {
		said pgconn.PgError
		want Cause
	}{
		{pgconn.PgError{Code: "58P01",
			Message: "das angeforderte WAL-Segment 000000010000000000000001 wurde schon entfernt"}, CauseRemoved},
		{pgconn.PgError{Code: "42704", Message: "Replikations-Slot »wal_removed« existiert nicht"}, CauseSlotMissing},
		{pgconn.PgError{Code: "55006"}, CauseSlotInUse},
		{pgconn.PgError{Code: "55000", Routine: "StartReplication"}, CauseSlotLogical},
		{because("wal_removed"), CauseSlotRemoved},
		{because("idle_timeout"), CauseSlotInvalid},
		{slot, CauseSlotInvalid},
		{pgconn.PgError{Code: "42501"}, CauseSlotDenied},
		{pgconn.PgError{Code: "XX000"}, CauseOther},
	} {
		got := CauseOf(fmt.Errorf("asking: %w", replicationError{&c.said}))
		require.Equal(t, c.want, got, c.said.Message)
		require.Equal(t, c.want == CauseRemoved || c.want == CauseSlotRemoved, got.Removed())
		require.Equal(t, CauseOther, CauseOf(&c.said), "to another question the codes have another meaning")
	}
	require.Equal(t, CauseOther, CauseOf(nil))
}
