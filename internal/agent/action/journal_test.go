package action_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/store/journal"
)

// journalOf returns the journal of an action, and the entries that it writes.
func journalOf(name string, env ...string) (*action.Journal, *[]journal.Entry) {
	written := &[]journal.Entry{}
	req := ocf.ParseRequest([]string{name},
		append(env, "OCF_RESOURCE_INSTANCE=pgsqld", "OCF_RESKEY_CRM_meta_on_node=n1"),
		time.Now())
	return action.NewJournal(req, func(e journal.Entry) { *written = append(*written, e) }), written
}

// A monitor with nothing to report writes nothing.
func TestJournalOfMonitors(t *testing.T) {
	for name, c := range map[string]struct {
		code    ocf.ExitCode
		err     error
		note    func(*action.Journal)
		written int
	}{
		"healthy":         {code: ocf.RunningPromoted},
		"nothing is here": {code: ocf.NotRunning, err: reason.NotRunning.With("/d", "x")},
		"fails":           {code: ocf.ErrGeneric, err: reason.Hung.With(1, "x"), written: 1},
		"nominates":       {note: func(j *action.Journal) { j.NoteNomination("n2") }, written: 1},
	} {
		j, written := journalOf("monitor", "OCF_RESKEY_CRM_meta_interval=1000")
		if c.note != nil {
			c.note(j)
		}
		j.End(c.code, c.err)
		assert.Len(t, *written, c.written, name)
		if c.err != nil && c.written > 0 {
			assert.Equal(t, "hung", (*written)[0].Reason)
		}
	}
	for _, action := range []string{"start", "stop", "promote", "demote"} {
		j, written := journalOf(action)
		j.End(ocf.Success, nil)
		require.Len(t, *written, 2, action)
		assert.True(t, (*written)[0].Begun, "so that an action that is killed is known")
		assert.False(t, (*written)[1].Begun)
	}
	_, written := journalOf("validate-all")
	assert.Empty(t, *written)
}

// A record is kept if it describes another promotion than the previous one.
func TestJournalKeepsRecords(t *testing.T) {
	const first = "serial=1 timeline=2 node=n1 from=1@0/1742110 sync=n1:0"
	const second = "serial=3 timeline=3 node=n2 from=2@0/1742318,1@0/1742110 sync=n2:0"
	for name, c := range map[string]struct {
		before, now string
		kept        bool
	}{
		"the first one seen":  {"", first, true},
		"another promotion":   {first, second, true},
		"another rule":        {first, "serial=1 timeline=2 node=n1 from=1@0/1742110 sync=n1:1:n2", false},
		"one that was cut":    {first, "serial=x", false},
		"more is told of one": {first, first + " past=2:5:%:n1:noprimary:%:?-", true},
	} {
		j, written := journalOf("monitor")
		j.NoteRecord(c.before, c.now)
		j.End(ocf.RunningPromoted, nil)
		assert.Equal(t, c.kept, len(*written) == 1, name)
	}
}
