package nodereport

import (
	"context"
	"net"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/remote"
)

type attributes struct{ private, shown string }

func (a *attributes) SetPrivate(_ context.Context, _, _, value string) error {
	a.private = value
	return nil
}

func (a *attributes) SetStatus(_ context.Context, _, _, text string) error {
	a.shown = crm.ShownStatus(text)
	return nil
}

func TestAStatusTravelsWhole(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		text := "x" + rapid.StringOfN(rapid.RuneFrom([]rune("ab '\"\\%+\nä")), 0, 600, -1).Draw(t, "text")
		sent, a := Status{Text: text, Code: WALRemoved, Message: text}, attributes{}
		require.NoError(t, sent.Publish(t.Context(), &a, "n1", "db"))
		require.Regexp(t, `^[ !#-[\]-~]*$`, a.private)
		require.Less(t, len(a.shown), crm.MaxStatus)
		got, err := Decode[Status](map[string]string{"n1": a.private})
		require.NoError(t, err)
		require.Equal(t, sent, got["n1"].Explaining(a.shown))
		require.Equal(t, Status{Text: "a later one"}, got["n1"].Explaining("a later one"))
		require.Zero(t, got["n1"].Explaining(""))
	})
}

func TestALongStatusIsCutBetweenWordsAndHasNoSecret(t *testing.T) {
	var a attributes
	require.NoError(t, Status{Text: "password=hunter2 " + strings.Repeat("longword ", 40)}.Publish(t.Context(), &a,
		"n1", "db"))
	assert.NotContains(t, a.private+a.shown, "hunter2")
	assert.NotEmpty(t, a.private)
	assert.True(t,
		strings.HasSuffix(crm.ShownStatus(strings.Repeat("longword ", 40)), " longword ...; to do: pgsqlms status"))
}

func TestWhyAStandbyDoesNotStream(t *testing.T) {
	assert.Equal(t, UnknownHost, CodeOfAnswer(remote.Upstream{}, &net.DNSError{}))
	assert.Equal(t, Unreachable, CodeOfAnswer(remote.Upstream{}, syscall.EHOSTUNREACH))
	assert.Equal(t, LoginRefused, CodeOfAnswer(remote.Upstream{Refusal: "no"}, nil))
	assert.Equal(t, WALRemoved,
		CodeOfAnswer(remote.Upstream{Refusal: "no", Timeline: 2, Cause: query.CauseSlotRemoved}, nil))
	assert.Equal(t, SlotRefused,
		CodeOfAnswer(remote.Upstream{Refusal: "no", Timeline: 2, Cause: query.CauseSlotMissing}, nil))
	assert.Empty(t, CodeOfAnswer(remote.Upstream{Refusal: "no", Foreign: true}, nil))
}
