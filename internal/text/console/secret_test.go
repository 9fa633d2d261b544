package console

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAPasswordIsHiddenBeforeLinesAreBroken(t *testing.T) {
	var b strings.Builder
	Style{Columns: 20}.Item(&b, "", "found host=a password = 'hunter2 hunter2 hunter2' port=1")
	require.NotContains(t, b.String(), "hunter2")
	require.Contains(t, b.String(), "port=1")
}
