package diagnosis

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/pg/restored"
	"pgsqlms/internal/probe"
)

func TestTheDeclarationOfAnOutsiderIsTried(t *testing.T) {
	for want, tried := range map[Level][]probe.Result[restored.Segment]{
		LevelOK:      {probe.Answered(restored.Segment{End: end})},
		LevelError:   {probe.Answered(restored.Segment{End: end - 8}), probe.Of(restored.Segment{}, restored.ErrAbsent)},
		LevelUnknown: {probe.Of(restored.Segment{}, context.DeadlineExceeded)},
	} {
		for _, result := range tried {
			f := healthy(t)
			f.Resource.Params["sync_outsiders"], f.Others["n1"] = "barman", leads("n2", "n3", "barman")
			f.OutsiderWAL = map[string]probe.Result[restored.Segment]{"barman": result}
			found := slices.DeleteFunc(OfCheck(f.CheckFacts).Found, func(one Case) bool { return !strings.HasPrefix(string(one.Code), "outsider-wal") })
			if assert.Len(t, found, 1) {
				assert.Equal(t, want, found[0].Level)
			}
		}
	}
}
