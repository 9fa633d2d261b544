package setup

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestDataAreMovedOnlyAfterPacemakerHasStoppedThem(t *testing.T) {
	var p joinPlanner
	p.Node, p.Layout.DataDir, p.Data.Contents = "n2", "/data", UndecidedData
	require.NoError(t, p.checkDisposable(t.Context()))
	require.Regexp(t,
		"--discard-data.*pcs node standby n2.*move all that is in /data away, and leave the empty directory",
		fmt.Sprint(p.Checks))
}
