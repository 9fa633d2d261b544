package remove

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/commandtest"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/procedure"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/text/console"
)

type change = func(*survey.Survey)

// cluster returns a survey from n2 of a cluster with sync=prefer and watchdogs. n1 is the primary.
func cluster(t *testing.T, constraints string, changes ...change) survey.Survey {
	f := commandtest.HealthyCluster(t)
	f.CIB = commandtest.CIBWith(t, "healthy", "<constraints>", "<constraints>"+constraints)
	f.Resource.Params["sync"], f.CIB.Properties["have-watchdog"] = "prefer", "true"
	for _, apply := range changes {
		apply(&f)
	}
	return f
}

func joined(nodes ...string) (constraints string) {
	for _, node := range nodes {
		constraints += crm.Join("pgsqld-clone", node).XML
	}
	return constraints
}

var allJoined = joined("n1", "n2", "n3")

func ban(id, node string) string {
	return `<rsc_location id="` + id + `" rsc="pgsqld-clone" node="` + node + `" score="-INFINITY"/>`
}

func list(node, setting string) change {
	return func(f *survey.Survey) {
		commandtest.ChangeReport(f, node, func(r *query.Report) { r.SynchronousStandbyNames = setting })
	}
}

func record(rest string) change {
	return func(f *survey.Survey) {
		f.CIB.Properties["pgsqlms-pgsqld"] = "serial=1 timeline=2 from=1@0/1742110 " + rest
	}
}

func onNode(node string, how func(*crm.Instance, *crm.Node)) change {
	return func(f *survey.Survey) { commandtest.Change(f.State, node, how) }
}

func dead(node string) change {
	return onNode(node, func(i *crm.Instance, n *crm.Node) { i.Role, n.Online = crm.RoleStopped, false })
}

func released(f *survey.Survey) {
	dead("n3")(f)
	list("n1", "ANY 1 (n2)")(f)
	record("node=n1 sync=n1:1:n2")(f)
}

func TestRemoveRefuses(t *testing.T) {
	for node, want := range map[string]string{
		"n9": `no node "n9"`, "n1": "it has the primary", "n2": "the command runs on the node",
	} {
		assert.Contains(t, procedure.ErrorsSincePrompt(planRemoval(cluster(t, allJoined), node, host{}).Checks), want)
	}
	for want, changes := range map[string][]change{
		"quorum":           {func(f *survey.Survey) { f.State.Quorum = false }},
		"maintenance mode": {onNode("n3", func(_ *crm.Instance, n *crm.Node) { n.Maintenance = true })},
		"a rejoin":         {func(f *survey.Survey) { f.CIB.Locations[0].ID = crm.RejoinID("pgsqld-clone", "n3") }},
		"a rebuild":        {func(f *survey.Survey) { f.CIB.Locations[0].ID = "pgsqlms-rebuild-pgsqld-clone-on-n3" }},
		"does not answer":  {func(f *survey.Survey) { f.Others["n1"] = commandtest.NoAnswer(commandtest.ErrSlow) }},
		"cannot be read":   {record("?")},
		"place of n3: n2":  {list("n1", "ANY 2 (n2, n3)")},
		"of n3: none":      {func(f *survey.Survey) { f.Others["n1"].Report.Standbys[0].State = "catchup" }},
		"n2: synchronous_": {func(f *survey.Survey) {
			delete(f.Resource.Params, "sync")
		}, list("n1", "n2"), list("n2", "*")},
	} {
		plan := planRemoval(cluster(t, allJoined, changes...), "n3", host{})
		assert.Contains(t, procedure.ErrorsSincePrompt(plan.Checks), want)
		assert.True(t, plan.Refused, want)
		assert.Empty(t, plan.Next, want)
	}
}

func TestANodeIsNeededWhileCommitsMayDependOnIt(t *testing.T) {
	needed := func(changes ...change) error {
		return removal{diagnosis.New(cluster(t, allJoined, changes...)), "n3"}.stillNeeded()
	}
	require.NoError(t, needed(released))
	for name, but := range map[string]change{
		"it runs":              onNode("n3", func(i *crm.Instance, _ *crm.Node) { i.Role = crm.RoleUnpromoted }),
		"it is joining":        onNode("n3", func(_ *crm.Instance, n *crm.Node) { n.Pending = true }),
		"no quorum":            func(f *survey.Survey) { f.State.Quorum = false },
		"it is listed":         list("n1", "ANY 1 (n2, N3)"),
		"an older rule":        record("node=n1 sync=n1:1:n2 sync=n1:1:n2,n3"),
		"its rule as primary":  record("node=n1 sync=n1:1:n2 sync=n3:1:n1,n2"),
		"the record is behind": record("node=n2 sync=n2:1:n1"),
	} {
		assert.Error(t, needed(released, but), name)
	}
}

func TestRemoveDeletesOnlyItsOwnConstraints(t *testing.T) {
	const own, admits, rebuild = "pgsqlms-join-pgsqld-clone-on-n3", "pgsqld-clone-joined-by-n3", "pgsqlms-rebuild-pgsqld-clone-on-n3"
	const kept = "pgsqlms-kept-pgsqld-clone-on-n3"
	for _, c := range []struct {
		name, constraints string
		deleted           []string
		left              string
	}{
		{"after init", allJoined, []string{admits, own}, ""},
		{"interrupted", joined("n1", "n2") + ban(own, "n3"), []string{own}, ""},
		{"manual setup", "", nil, "pcs constraint delete " + own},
		{"manual setup, after adopt", ban(rebuild, "n3"), []string{rebuild},
			"pcs constraint delete " + own + "; pcs constraint delete " + kept},
		{"after adopt --keep", allJoined + ban(kept, "n3"), []string{admits, own}, "pcs constraint delete " + kept},
		{"other bans", ban(own, "n3") + ban(rebuild, "n3") + ban("mine", "n3") +
			ban(crm.RejoinID("pgsqld-clone", "n2"), "n2") + allJoined,
			[]string{admits, rebuild, own}, "pcs constraint delete " + kept + "; pcs constraint delete mine"},
	} {
		r := removal{diagnosis.New(cluster(t, c.constraints)), "n3"}
		assert.Equal(t, c.deleted, r.obsoleteConstraints(), c.name)
		assert.Equal(t, c.left, strings.Join(r.cleanUpCommands(), "; "), c.name)
	}
	done := planRemoval(cluster(t, joined("n1", "n2"), released), "n3", host{})
	assert.False(t, done.Refused)
	assert.Empty(t, done.Steps)
}

func TestRemovePrintsTheCommandsOfTheManual(t *testing.T) {
	page, err := os.ReadFile("../../../docs/nodes.md")
	require.NoError(t, err)
	_, live, _ := strings.Cut(string(page), "## Remove a node")
	live, lost, _ := strings.Cut(live, "## Remove a dead node")
	for section, f := range map[string]survey.Survey{
		live: cluster(t, allJoined), lost: cluster(t, allJoined, released),
	} {
		v := View{removalPlan: planRemoval(f, "n3", host{}), Outcome: procedure.OutcomeDone}
		_, commands, found := strings.Cut(v.EndText(console.NewStyle(false, 0, nil)), "run:\n")
		require.True(t, found)
		indentation := regexp.MustCompile(`(?m)^ +`)
		assert.Contains(t, indentation.ReplaceAllString(section, ""),
			"```sh\n"+indentation.ReplaceAllString(commands, "")+"```\n")
	}

	f := cluster(t, allJoined)
	f.CIB.FenceDevices = []crm.FenceDevice{
		{Name: "shared", Params: map[string]string{"pcmk_host_list": "n2 n3"}},
		{Name: "fence-n3", Params: map[string]string{"pcmk_host_list": "n3"}},
	}
	for _, h := range []host{{qdevice: true}, {sbd: crm.SBD{Devices: []string{"/dev/a"}}}} {
		assert.Equal(t, []string{"pcs cluster node remove n3", "pcs stonith delete fence-n3"},
			planRemoval(f, "n3", h).Next, h)
	}
	again := View{
		removalPlan: planRemoval(cluster(t, joined("n1", "n2"), released), "n3", host{}),
		Outcome:     procedure.OutcomeNothing,
	}
	assert.Contains(t, again.EndText(console.Style{Columns: 1000}), "resets the other",
		"no plan stands above the commands")
}

func TestTheLastNodeIsNotToldToChangeCorosync(t *testing.T) {
	f := cluster(t, allJoined, dead("n2"), dead("n3"), list("n1", ""), record("node=n1 sync=n1:1:n1"))
	f.Others["n1"] = survey.Answer{Report: query.Report{End: f.Local.Report.End}}
	f.Node, f.Local = "n1", f.Others["n1"]
	plan := planRemoval(f, "n3", host{})
	assert.NotEmpty(t, plan.Steps, plan.Checks)
	assert.Empty(t, plan.Next)
}

func TestRemoveDeletesNothingBeforeTheNodeIsReleased(t *testing.T) {
	commandtest.InBubble(t, func(t *testing.T) {
		w := commandtest.NewFakeCluster(t)
		cib := commandtest.IsolatedCIB(t, "healthy.cib.xml", commandtest.NoInstance)
		w.Write("now.cib", strings.Replace(cib, "<constraints>", "<constraints>"+allJoined, 1))
		before := removal{diagnosis.New(cluster(t, allJoined)), "n3"}
		r := &remover{
			Runner: procedure.NewRunner(w.Call), s: survey.NewSurveyor(w.Call.Environ, ""), last: before, v: View{
				Resource: "pgsqld-clone", Node: "n3",
			},
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, err := r.Execute(ctx)
		require.NoError(t, err)
		assert.Equal(t, procedure.OutcomeInterrupted, r.v.Outcome)
		assert.Contains(t, w.Calls(), "cibadmin --create")
		assert.NotContains(t, w.Calls(), "--delete")

		r.last = before
		require.NoError(t, r.deleteConstraints(t.Context()))
		assert.Regexp(t, `admin_epoch\+\+.*\n.*--delete.*joined-by-n3.*\n.*--delete.*pgsqlms-join-`, w.Calls())
		assert.NotContains(t, w.Calls(), "pgsqlms-kept-")

		r.last = removal{diagnosis.New(cluster(t, allJoined+ban("pgsqlms-rebuild-pgsqld-clone-on-n3", "n3"))), "n3"}
		require.NoError(t, r.deleteConstraints(t.Context()))
		assert.Regexp(t, `--create.*pgsqlms-kept-(?s:.*)--delete.*pgsqlms-rebuild-`, w.Calls())
	})
}

func TestAStandbyThatIsBeingRemovedReplacesNoOther(t *testing.T) {
	plan := planRemoval(cluster(t, allJoined+crm.BanForJoin("pgsqld-clone", "n2").XML), "n3", host{})
	assert.Contains(t, procedure.ErrorsSincePrompt(plan.Checks), "in place of n3: none")
}

func TestRemoveNamesTheConstraintOfANodeThatPcsHasRemoved(t *testing.T) {
	plan := planRemoval(cluster(t, allJoined+joined("n4")), "n4", host{})
	require.True(t, plan.Refused)
	assert.Contains(t, plan.Checks[0].ToDo, "pcs constraint delete pgsqld-clone-joined-by-n4")
}

func TestRemoveLeavesJudgingSBDToCheck(t *testing.T) {
	checks := fmt.Sprint(planRemoval(cluster(t, allJoined), "n3", host{}).Checks)
	assert.Contains(t, checks, "pgsqlms check")
	assert.NotContains(t, checks, "sbd")
}

func TestRemoveSaysWhenThePrimaryMayGoOnAlone(t *testing.T) {
	for sync, says := range map[string]bool{"": true, "strict": false} {
		plan := planRemoval(cluster(t, allJoined, func(f *survey.Survey) {
			f.Resource.Params["sync"] = sync
			for _, node := range f.NodeNames() {
				commandtest.ChangeReport(f, node, func(r *query.Report) {
					r.StandbyNamesMark = query.Mark("").Changing("", r.SynchronousStandbyNames)
				})
			}
		}), "n3", host{})
		steps := strings.Join(plan.Steps, "\n")
		assert.Equal(t, says, strings.Contains(steps, "with 2 database nodes, the primary goes on alone"), steps)
	}
}

func TestANodeLeavesTheOtherInstancesBeforeTheCluster(t *testing.T) {
	const without, with = "serial=1 timeline=1 node=n1 sync=n1:1:n2", "serial=1 timeline=1 node=n1 sync=n1:1:n2,n3"
	banned, first := crm.BanForJoin("two-clone", "n3").XML, crm.Join("two-clone", "n1").XML
	for name, c := range map[string]struct {
		constraints, record string
		left                bool
	}{
		"a member":                        {"", without, false},
		"banned, and still in the record": {banned, with, false},
		"banned, and still joined":        {banned + first + crm.Join("two-clone", "n3").XML, without, false},
		"banned, and a damaged record":    {banned, "?", false},
		"removed after a manual setup":    {banned, without, true},
		"removed":                         {first, without, true},
		"never promoted":                  {first, "", true},
	} {
		f := cluster(t, "")
		f.CIB = commandtest.CIBWith(t, "healthy", "</resources>\n    <constraints>", `<clone id="two-clone">`+
			commandtest.Primitive("two", "")+"</clone></resources><constraints>"+allJoined+c.constraints)
		f.CIB.Properties["pgsqlms-two"] = c.record
		want := []string{"pgsqlms remove --resource two n3", "pcs cluster node remove n3"}
		if c.left {
			want = want[1:]
		}
		assert.Equal(t, want, planRemoval(f, "n3", host{}).Next, name)
	}
}

// A join that waits for the only standby advises this.
func TestTheOnlyStandbyCanBeRemovedWhenItIsLost(t *testing.T) {
	f := cluster(t, joined("n1", "n3"), dead("n3"), list("n1", ""), record("node=n1 sync=n1:0"),
		onNode("n2", func(i *crm.Instance, _ *crm.Node) { i.Role = crm.RoleStopped }))
	plan := planRemoval(f, "n3", host{})
	assert.Empty(t, procedure.ErrorsSincePrompt(plan.Checks))
	assert.Contains(t, plan.Steps, "constraint pgsqld-clone-joined-by-n3 is deleted")
}
