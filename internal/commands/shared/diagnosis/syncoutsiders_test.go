package diagnosis_test

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/commands/check"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/restored"
	"pgsqlms/internal/sys/maybe"
)

func TestTheDeclarationOfAnOutsiderIsTried(t *testing.T) {
	for want, tried := range map[diagnosis.Level][]maybe.Result[restored.Segment]{
		diagnosis.LevelOK: {maybe.Answered(restored.Segment{End: end})},
		diagnosis.LevelError: {maybe.Answered(restored.Segment{End: end - 8}),
			maybe.Of(restored.Segment{}, restored.ErrAbsent)},
		diagnosis.LevelUnknown: {maybe.Of(restored.Segment{}, context.DeadlineExceeded)},
	} {
		for _, result := range tried {
			f := healthy(t)
			f.Resource.Params["sync_outsiders"], f.Others["n1"] = "barman", leads("n2", "n3", "barman")
			f.OutsiderWAL = map[string]maybe.Result[restored.Segment]{"barman": result}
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

func TestARemedyHasBarmansNameForTheInstance(t *testing.T) {
	r := healthy(t).Resource
	assert.Equal(t, "barman receive-wal --reset SERVER", diagnosis.ResetBarman(r))
	r.Params["settings"] = "restore_command='barman-wal-restore -U barman backup.example.com main %f %p'"
	assert.Equal(t, "barman receive-wal --reset main", diagnosis.ResetBarman(r))
}
