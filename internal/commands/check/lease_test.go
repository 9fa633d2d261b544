package check

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/commandtest"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/resource/lease"
	"pgsqlms/internal/sys/gate"
	"pgsqlms/internal/sys/maybe"
	"pgsqlms/internal/text/console"
)

func TestTheLease(t *testing.T) {
	with := func(hasLease bool, resources string) func(*Facts) {
		return func(f *Facts) { commandtest.WithWatchdogs(t, &f.Survey, hasLease, resources) }
	}
	missing := maybe.Answered(survey.Lease{Missing: []string{"n3"}})
	for says, c := range map[string]struct {
		change func(*Facts)
		warns  bool
	}{
		"holds a lease of 7 s":  {func(*Facts) {}, false},
		"has no fencing levels": {with(false, ""), true},
		"has the resource web":  {with(false, `<primitive id="web" class="systemd" type="nginx"/>`), false},
		"never uses bmc":        {with(true, `<primitive id="bmc" class="stonith" type="fence_ipmilan"/>`), true},
		"nft is missing":        {func(f *Facts) { f.Lease.Lacks = []string{gate.Program} }, true},
		"holds no lease on n3":  {func(f *Facts) { f.Lease.Held = missing }, true},
		"holds no lease yet":    {func(f *Facts) { f.Lease.Held, f.Lease.IsNew = missing, true }, false},
		"does not wait for its": {with(true, `<primitive id="`+crm.WatchdogTest+`" class="systemd"/>`), false},
		"and n3 does not stream": {func(f *Facts) {
			f.Lease.Held = missing
			commandtest.ChangeReport(&f.Survey, "n3", func(r *query.Report) { r.Receiver = nil })
			commandtest.ChangeReport(&f.Survey, "n1", func(r *query.Report) { r.Standbys = r.Standbys[:1] })
		}, false},
		"stopped, or has failed": {func(f *Facts) {
			f.State.Instances = append(f.State.Instances, crm.Instance{Resource: "pgsqld-lease", Failed: true})
		}, true},
	} {
		f := wellSetUp(t)
		with(true, "")(&f)
		commandtest.ChangeReport(&f.Survey, "n1", func(r *query.Report) { r.SynchronousStandbyNames = "" })
		f.Lease.Held = maybe.Answered(survey.Lease{Terms: lease.Terms{Open: 7 * time.Second}})
		c.change(&f)
		found := slices.DeleteFunc(ViewOf(f).Findings, func(f diagnosis.Finding) bool { return f.Check != LeaseCheck })
		require.Len(t, found, 1, says)
		assert.Contains(t, found[0].Found, says)
		assert.Equal(t, c.warns, found[0].Level == diagnosis.LevelWarning, says)
		assert.Contains(t, strings.Join(strings.Fields(ViewOf(f).text(console.Style{})), " "), says, "without --verbose")
	}
}

func TestTheLeaseFencesNoNode(t *testing.T) {
	f, w := wellSetUp(t), commandtest.NewFakeCluster(t)
	commandtest.WithWatchdogs(t, &f.Survey, true, "")
	f.CIB.Properties["stonith-watchdog-timeout"] = "0"
	w.Tool("stonith_admin", `echo '<pacemaker-result><list><item>pgsqld-lease</item></list></pacemaker-result>'`)
	found := askFencers(t.Context(), &f.Survey, survey.NewSurveyor(w.Call.Environ, "").Cluster)
	assert.Empty(t, commandtest.AnswerOf(t, found["n1"]))
}
