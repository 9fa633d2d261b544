package query

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestAnUnreadableBacklogIsNotAnEmptyOne(t *testing.T) {
	b, err := readBacklog(answer("3 60 000000020000000000000017"))
	require.NoError(t, err)
	require.Equal(t, Backlog{Files: 3, Since: time.Minute, Oldest: "000000020000000000000017"}, b)
	b, err = readBacklog(answer("0 - -"))
	require.NoError(t, err)
	require.Zero(t, b)
	for _, words := range []string{"- - -", "many 60 -", "3 - -", "3 NaN -"} {
		_, err := readBacklog(answer(words))
		require.Error(t, err, words)
	}
}

func TestAnUnreadableClockDoesNotAgree(t *testing.T) {
	_, err := readCheckup([][]Row{{answer("noon")}, nil, nil, nil}, time.Now(), time.Now())
	require.ErrorContains(t, err, `"noon"`)
}
