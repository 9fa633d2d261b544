//go:build realpg

package crm

import (
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestRealANoteAndItsConstraintGoInOneChange(t *testing.T) {
	c := newAddressCIB(t)
	epoch := func() int {
		n, err := strconv.Atoi(attr(c.read().root, "epoch"))
		require.NoError(t, err)
		return n
	}
	before := c.read()
	r := before.Resources[0]
	note := CommandNote{ID: MoveID(r.Clone), Node: "n1", On: "n2", Until: time.Now().Add(time.Hour)}
	require.NoError(t, c.WriteCommandNote(t.Context(), note))
	require.NoError(t, c.MovePromoted(t.Context(), before, r, note.On, note.Until))
	require.Len(t, c.read().CommandNotes(), 1)
	require.Len(t, c.read().Locations, len(before.Locations)+1)

	written := epoch()
	require.NoError(t, c.DeleteNoteAndConstraint(t.Context(), note))
	assert.Equal(t, written+1, epoch())
	assert.Equal(t, before.Locations, c.read().Locations)
	assert.Equal(t, before.Properties, c.read().Properties)
	assert.NoError(t, c.DeleteNoteAndConstraint(t.Context(), note), "a second time")
}
