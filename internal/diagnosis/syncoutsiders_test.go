package diagnosis_test

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/diagnosis"
	"pgsqlms/internal/operator/check"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/restored"
	"pgsqlms/internal/probe"
)

func TestTheDeclarationOfAnOutsiderIsTried(t *testing.T) {
	for want, tried := range map[diagnosis.Level][]probe.Result[restored.Segment]{
		diagnosis.LevelOK: {probe.Answered(restored.Segment{End: end})},
		diagnosis.LevelError: {probe.Answered(restored.Segment{End: end - 8}),
			probe.Of(restored.Segment{}, restored.ErrAbsent)},
		diagnosis.LevelUnknown: {probe.Of(restored.Segment{}, context.DeadlineExceeded)},
	} {
		for _, result := range tried {
			f := healthy(t)
			f.Resource.Params["sync_outsiders"], f.Others["n1"] = "barman", leads("n2", "n3", "barman")
			f.OutsiderWAL = map[string]probe.Result[restored.Segment]{"barman": result}
			found := slices.DeleteFunc(check.Diagnose(f.Facts).Found, func(one diagnosis.Case) bool {
				return !strings.HasPrefix(string(one.Code), "outsider-wal")
			})
			if assert.Len(t, found, 1) {
				assert.Equal(t, want, found[0].Level)
			}
		}
	}
}

func TestAPermanentSlotNeedsItsReceiver(t *testing.T) {
	for _, active := range []bool{true, false} {
		f := healthy(t)
		primary := leads("n2", "n3")
		primary.Report.Slots = []query.Slot{{Name: "barman", Active: active}}
		f.Resource.Params["permanent_slots"], f.Others["n1"] = "barman", primary
		assert.Equal(t, !active, check.Diagnose(f.Facts).Has("slot-receiver-away"))
	}
}
