package query

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestAnUnreadableBacklogIsNotAnEmptyOne(t *testing.T) {
	b, err := readBacklog(answer("1 60 000000020000000000000017 16777216 3600 3"))
	require.NoError(t, err)
	require.Equal(t, Backlog{
		Files: 3, Since: time.Minute, Oldest: "000000020000000000000017", OldestEnd: 0x18000000, Age: time.Hour,
	}, b)
	b, err = readBacklog(answer("0 - - - - 0"))
	require.NoError(t, err)
	require.Zero(t, b)
	for _, words := range []string{
		"- - - - - 0", "many 60 - - - 0", "3 - - - - 0", "3 NaN - - - 0", "3 60 x 1 60 1",
	} {
		_, err := readBacklog(answer(words))
		require.Error(t, err, words)
	}
}

func TestAnUnreadableClockDoesNotAgree(t *testing.T) {
	_, err := readCheckup([][]Row{{answer("noon")}, nil, nil, nil}, time.Now(), time.Now())
	require.ErrorContains(t, err, `"noon"`)
}
