package switchover

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/beevik/etree"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/commandtest"
	"pgsqlms/internal/commands/shared/procedure"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg/query"
)

// switchoverFixture is a cluster of fake tools, and a mover for it.
type switchoverFixture struct {
	commandtest.FakeTools
	out bytes.Buffer
	m   *mover
}

// newSwitchoverFixture makes tools that serve files: now.mon and now.cib until the constraint has been
// created, then moved.mon and moved.cib; a delete goes back to now.cib.
func newSwitchoverFixture(t *testing.T) *switchoverFixture {
	t.Helper()
	w := &switchoverFixture{T: t, Dir: t.TempDir()}
	mon := commandtest.Capture(t, "healthy.mon.xml")
	cib := commandtest.IsolatedCIB(t, "healthy.cib.xml", commandtest.NoInstance)
	w.Write("now.mon", mon)
	w.Write("now.cib", cib)
	w.Write("moved.mon", switched(mon))
	w.Write("moved.cib", strings.Replace(switchedScores(cib), "</constraints>", moveConstraint+"</constraints>", 1))
	w.Write("create", `touch "$d/moved" "$d/constraint"`)
	w.Tool("attrd_updater", "")
	w.Tool("crm_mon", `if [ -e "$d/moved" ]; then cat "$d/moved.mon"; else cat "$d/now.mon"; fi`)
	w.Tool("crm_node", "echo n1")
	w.Tool("cibadmin", `case "$1" in
--modify) . "$d/create";;
--delete) [ -e "$d/stuck" ] && { rm "$d/stuck"; echo no >&2; exit 1; }; rm -f "$d/constraint";;
*) if [ -e "$d/constraint" ]; then cat "$d/moved.cib"; else cat "$d/now.cib"; fi;;
esac`)
	w.plan(&w.out, &w.out)
	return w
}

// plan makes the mover.
func (w *switchoverFixture) plan(stdout, stderr io.Writer) {
	c := &cli.Call{
		Environ: []string{"HA_SBIN_DIR=" + w.Dir}, Stdout: stdout, Stderr: stderr,
		Output: cli.OutputText, Now: time.Now,
	}
	f := commandtest.Situation(w.T, "healthy")
	v := View{Plan: NewPlan(f, "n2"), Resource: "pgsqld-clone", primitive: "pgsqld"}
	require.False(w.T, v.Refused)
	w.m = newMover(c, survey.NewSurveyor(c.Environ, c.Resource), f, v)
	w.m.Every, w.m.settleWait = 10*time.Millisecond, 50*time.Millisecond
}

// run runs the whole command, with look in place of the survey.
func (w *switchoverFixture) run(
	a procedure.Consent, look func(context.Context, string) (survey.Survey, Plan, error),
) (cli.ExitCode, error) {
	c := w.m.Call
	return procedure.Run(w.T.Context(), c, a, &switchoverProcedure{
		c: c, s: survey.NewSurveyor(c.Environ, ""), look: look,
	})
}

// mon returns now.mon with a change.
func (w *switchoverFixture) mon(how func(*etree.Document)) string {
	w.T.Helper()
	doc := etree.NewDocument()
	require.NoError(w.T, doc.ReadFromFile(filepath.Join(w.Dir, "now.mon")))
	how(doc)
	text, err := doc.WriteToString()
	require.NoError(w.T, err)
	return text
}

// onNode returns the element of pgsqld's instance on a node.
func onNode(doc *etree.Document, node string) *etree.Element {
	return doc.FindElement("//resource[@id='pgsqld']/node[@name='" + node + "']/..")
}

// demoted makes n1's instance a standby.
func demoted(doc *etree.Document) { onNode(doc, "n1").CreateAttr("role", "Unpromoted") }

// moveConstraint is what crm_resource 2.1.5 writes for --move with a lifetime.
const moveConstraint = `<rsc_location id="cli-prefer-pgsqld-clone" rsc="pgsqld-clone" role="Promoted"><rule ` +
	`id="cli-prefer-rule-pgsqld-clone" score="INFINITY" boolean-op="and"><expression ` +
	`id="cli-prefer-expr-pgsqld-clone" attribute="#uname" operation="eq" value="n2" type="string"/><date_expression ` +
	`id="cli-prefer-lifetime-end-pgsqld-clone" operation="lt" end="2126-11-21 15:00:00Z"/></rule></rsc_location>`

// requireConstraintRemoved asserts that exactly the switchover's own constraint was removed.
func (w *switchoverFixture) requireConstraintRemoved() {
	w.T.Helper()
	require.NoFileExists(w.T, filepath.Join(w.Dir, "constraint"))
	require.True(w.T, w.m.v.Cleared)
	require.Contains(w.T, w.Calls(),
		"cibadmin --delete --xpath //constraints/rsc_location[@id='cli-prefer-pgsqld-clone' and "+
			"(@node='n2' or rule/expression[@attribute='#uname' and @operation='eq' and @value='n2'])]\n")
	require.Equal(w.T, 1, strings.Count(w.Calls(), "cibadmin --modify"), w.Calls())
	require.Contains(w.T, w.Calls(), "attrd_updater -n switchover-target-pgsqld -N n2 -D\n")
}

// switched exchanges n1 and n2 in crm_mon's output, which also puts the virtual IP on n2.
func switched(mon string) string { return exchange(mon, `node name="n1" id`, `node name="n2" id`) }

func switchedScores(cib string) string {
	return exchange(cib, `name="master-pgsqld" value="1001"`, `name="master-pgsqld" value="1000"`)
}

func exchange(text, a, b string) string {
	before, resources, found := strings.Cut(text, "<resources")
	if !found || strings.Contains(text, "<cib") {
		before, resources = "", text
	} else {
		before += "<resources"
	}
	return before + strings.NewReplacer(a, b, b, a).Replace(resources)
}

const markCall = "attrd_updater -n switchover-target-pgsqld -N n2 --update=true\n"

func TestSwitchoverNeedsTheMarkOfItsTarget(t *testing.T) {
	w := newSwitchoverFixture(t)
	w.Tool("attrd_updater", "echo 'not connected' >&2; exit 102")
	_, err := w.m.execute(t.Context())
	require.NoError(t, err)
	require.Equal(t, procedure.OutcomeRefused, w.m.v.Outcome)
	require.NoFileExists(t, filepath.Join(w.Dir, "moved"))
}

func TestSwitchoverRenewsTheMarkUntilTheDemotion(t *testing.T) {
	w := newSwitchoverFixture(t)
	w.m.renewMark(t.Context())
	w.m.renewMark(t.Context())
	require.Equal(t, markCall, w.Calls(), "not at each poll")
	w.m.marked, w.m.progress.demoted = time.Time{}, true
	w.m.renewMark(t.Context())
	require.Equal(t, markCall, w.Calls())
}

func TestSwitchoverDone(t *testing.T) {
	w := newSwitchoverFixture(t)
	code, err := w.m.execute(t.Context())
	require.NoError(t, err)
	require.Equal(t, cli.ExitWell, code, w.out.String())
	require.Equal(t, procedure.OutcomeDone, w.m.v.Outcome)
	require.Contains(t, w.Calls(), markCall+
		`cibadmin --modify --allow-create --scope constraints --xml-text <rsc_location id="cli-prefer-pgsqld-clone"`)
	for _, line := range []string{
		"n1 is demoted", "n2 is promoted", "pgsql-vip is started on n2", "the constraint is removed",
		"n2 is the primary now",
	} {
		require.Contains(t, w.out.String(), line)
	}
	w.requireConstraintRemoved()
}

func TestSwitchoverLimitsTheStickinessMeanwhile(t *testing.T) {
	w := newSwitchoverFixture(t)
	cib, err := crm.ParseCIB(strings.Replace(commandtest.Capture(t, "healthy.cib.xml"),
		`name="resource-stickiness" value="10"`, `name="resource-stickiness" value="INFINITY"`, 1))
	require.NoError(t, err)
	w.m.found.CIB = cib
	require.Contains(t, NewPlan(w.m.found, "n2").Steps[0], "pgsql-vip: resource-stickiness is 10000 until")
	code, err := w.m.execute(t.Context())
	require.NoError(t, err)
	require.Equal(t, cli.ExitWell, code, w.out.String())
	require.Regexp(t, `(?s)name="resource-stickiness" value="10000".*<rsc_location id="cli-prefer-pgsqld-clone"`+
		`.*--delete --xpath //constraints.*--delete-all --force --xpath //resources//meta_attributes`, w.Calls())
}

func TestTheAddressMigratesIfAllAgentsCan(t *testing.T) {
	for name, c := range map[string]struct {
		agent, meta, ofThird string
		migrates             bool
	}{
		"by default":    {agent: "pgsqlms-ip", ofThird: "0.7.0", migrates: true},
		"an older node": {agent: "pgsqlms-ip", ofThird: "0.6.0"},
		"IPaddr2":       {agent: "IPaddr2", ofThird: "0.7.0"},
		"it is forbidden": {agent: "pgsqlms-ip", ofThird: "0.7.0", meta: `<meta_attributes id="m">` +
			`<nvpair id="n" name="allow-migrate" value="false"/></meta_attributes>`},
	} {
		w := newSwitchoverFixture(t)
		cib, err := crm.ParseCIB(regexp.MustCompile(`type="IPaddr2"([^>]*)>`).ReplaceAllString(
			commandtest.Capture(t, "healthy.cib.xml"), `type="`+c.agent+`"$1>`+c.meta))
		require.NoError(t, err)
		w.m.found.CIB, w.m.Call.Version = cib, "0.7.0"
		w.Tool("attrd_updater", `echo 'name="version-pgsqld" host="n1" value="0.7.0"'
echo 'name="version-pgsqld" host="n2" value="0.7.0"'
echo 'name="version-pgsqld" host="n3" value="`+c.ofThird+`"'`)
		_, err = w.m.execute(t.Context())
		require.NoError(t, err)
		during := regexp.MustCompile(`(?s)name="allow-migrate" value="true".*<rsc_location.*` +
			`--delete-all --force --xpath //resources//meta_attributes`)
		require.Equal(t, c.migrates, during.MatchString(w.Calls()), name)
	}
}

// A colocated resource that cannot start does not keep the constraint in place, and does not undo the switchover.
func TestSwitchoverWithoutItsFollower(t *testing.T) {
	commandtest.InBubble(t, func(t *testing.T) {
		stopped := func(mon string) string {
			before, vip, found := strings.Cut(mon, `<resource id="pgsql-vip"`)
			require.True(t, found)
			_, after, _ := strings.Cut(vip, "</resource>")
			return before +
				`<resource id="pgsql-vip" resource_agent="ocf:heartbeat:IPaddr2" role="Stopped" managed="true"/>` +
				after
		}
		w := newSwitchoverFixture(t)
		mon, err := os.ReadFile(filepath.Join(w.Dir, "moved.mon"))
		require.NoError(t, err)
		w.Write("moved.mon", stopped(string(mon)))
		w.m.followerWait, w.m.v.Bound = 50*time.Millisecond, 10*time.Second
		code, err := w.m.execute(t.Context())
		require.NoError(t, err)
		require.Equal(t, cli.ExitWrong, code, w.out.String())
		require.Equal(t, procedure.OutcomeUnfollowed, w.m.v.Outcome)
		require.Equal(t, []string{"pgsql-vip"}, w.m.v.NotStarted)
		require.Contains(t, w.out.String(), "n2 is the primary now, after ")
		require.Contains(t, w.out.String(), "but pgsql-vip did not start there within 0.1 s")
		require.Less(t, w.m.v.Seconds, w.m.v.Bound.Seconds()/2)
		w.requireConstraintRemoved()

		f := commandtest.Situation(t, "healthy")
		require.Equal(t, []string{"pgsql-vip"}, NewPlan(f, "n2").Followers)
		f.State, err = crm.ParseState(stopped(string(mon)))
		require.NoError(t, err)
		require.Empty(t, NewPlan(f, "n2").Followers, "stopped on purpose")
		f = commandtest.Situation(t, "healthy")
		f.CIB.Colocations[0].Score = 100
		require.Empty(t, NewPlan(f, "n2").Followers, "it may run elsewhere")
	})
}

// The target is lost half-way, and Pacemaker promotes somebody else.
func TestSwitchoverElsewhere(t *testing.T) {
	w := newSwitchoverFixture(t)
	mon, err := os.ReadFile(filepath.Join(w.Dir, "now.mon"))
	require.NoError(t, err)
	w.Write("moved.mon", exchange(string(mon), `node name="n1" id`, `node name="n3" id`))
	w.m.v.Bound = 10 * time.Second
	code, err := w.m.execute(t.Context())
	require.NoError(t, err)
	require.Equal(t, cli.ExitWrong, code, w.out.String())
	require.Equal(t, procedure.OutcomeElsewhere, w.m.v.Outcome)
	require.Contains(t, w.out.String(), "not done: n3 was promoted meanwhile; the primary is n3\n")
	w.requireConstraintRemoved()
}

// The agent on the target refuses; the reason is its own.
func TestSwitchoverCancelled(t *testing.T) {
	w := newSwitchoverFixture(t)
	mon, err := os.ReadFile(filepath.Join(w.Dir, "now.mon"))
	require.NoError(t, err)
	w.Write("moved.mon", strings.Replace(string(mon), "</pacemaker-result>", `<failures><failure op_key="pgsqld_promote_0" node="n2" task="promote"
 exitstatus="error" exitcode="1" exitreason="switchover cancelled: 24 bytes are missing"/></failures></pacemaker-result>`, 1))
	code, err := w.m.execute(t.Context())
	require.NoError(t, err)
	require.Equal(t, cli.ExitWrong, code)
	require.Contains(t, w.out.String(),
		"cancelled by the agent on n2: switchover cancelled: 24 bytes are missing\nthe primary is n1\n")
	require.Contains(t, w.out.String(), "to do: crm_resource --cleanup -r pgsqld --node n2\n")
	w.requireConstraintRemoved()
}

// Pacemaker shows the target as promoted and failed from its refusal until its demotion. That does not count as a
// primary.
func TestSwitchoverCancelledWaitsForThePrimary(t *testing.T) {
	w := newSwitchoverFixture(t)
	mon := func(role1, role2 string, failed bool) string {
		return w.mon(func(doc *etree.Document) {
			for node, role := range map[string]string{"n1": role1, "n2": role2} {
				e := onNode(doc, node)
				e.CreateAttr("role", role)
				e.CreateAttr("failed", strconv.FormatBool(failed && node == "n2"))
			}
			f := doc.Root().CreateElement("failures").CreateElement("failure")
			for name, value := range map[string]string{
				"op_key": "pgsqld_promote_0", "node": "n2", "task": "promote", "exitstatus": "error", "exitcode": "1",
				"exitreason": "no",
			} {
				f.CreateAttr(name, value)
			}
		})
	}
	w.Write("refused.mon", mon("Unpromoted", "Promoted", true))
	w.Write("nobody.mon", mon("Unpromoted", "Unpromoted", false))
	w.Write("again.mon", mon("Promoted", "Unpromoted", false))
	w.Tool("crm_mon", `echo >>"$d/looks"
case $(wc -l <"$d/looks") in 1|2|3) cat "$d/refused.mon";; 4|5|6) cat "$d/nobody.mon";; *) cat "$d/again.mon";; esac`)
	code, err := w.m.execute(t.Context())
	require.NoError(t, err)
	require.Equal(t, cli.ExitWrong, code)
	require.Contains(t, w.out.String(), "\nthe primary is n1\n")
	require.NotContains(t, w.out.String(), "n2 is promoted")
	w.requireConstraintRemoved()
}

// The wait ends at once if the target is lost or the old primary returns. The constraint would otherwise promote a node
// that comes back later.
func TestSwitchoverEndsWithItsTarget(t *testing.T) {
	node := func(attr string) func(*etree.Document) {
		return func(doc *etree.Document) {
			demoted(doc)
			e := doc.FindElement("//nodes/node[@name='n2']")
			e.CreateAttr(attr, strconv.FormatBool(attr != "online"))
		}
	}
	instance := func(attr string) func(*etree.Document) {
		return func(doc *etree.Document) {
			demoted(doc)
			onNode(doc, "n2").CreateAttr(attr, "true")
		}
	}
	for name, c := range map[string]struct {
		how    func(*etree.Document)
		reason string
	}{
		"offline":     {node("online"), "n2: the node is not in the cluster"},
		"unclean":     {node("unclean"), "n2: the node is lost and not fenced yet"},
		"standby":     {node("standby"), "n2: the node is in standby mode"},
		"maintenance": {node("maintenance"), "n2: the node is in maintenance mode"},
		"leaving":     {node("shutdown"), "n2: the node is leaving the cluster"},
		"failed":      {instance("failed"), "n2: its instance has failed"},
		"blocked":     {instance("blocked"), "n2: Pacemaker has given the instance up (blocked)"},
		"returned":    {func(*etree.Document) {}, "n1 was promoted again"},
	} {
		w := newSwitchoverFixture(t)
		w.Write("demoted.mon", w.mon(demoted))
		w.Write("lost.mon", w.mon(c.how))
		w.Tool("crm_mon", `if [ ! -e "$d/constraint" ]; then cat "$d/now.mon"; exit; fi
echo >>"$d/looks"
case $(wc -l <"$d/looks") in 1|2) cat "$d/demoted.mon";; *) cat "$d/lost.mon";; esac`)
		w.m.v.Bound = 20 * time.Second
		code, err := w.m.execute(t.Context())
		require.NoError(t, err, name)
		require.Equal(t, cli.ExitWrong, code, "%s: %s", name, w.out.String())
		require.Equal(t, procedure.OutcomeCancelled, w.m.v.Outcome, name)
		require.Equal(t, "n1", w.m.v.Primary, name)
		require.Contains(t, w.out.String(), "\ncancelled: "+c.reason, name)
		require.Contains(t, w.out.String(), "\nthe primary is n1\n", name)
		require.Contains(t, w.out.String(), "to do: pgsqlms status\n", name)
		require.Less(t, w.m.v.Seconds, w.m.v.Bound.Seconds()/2, name)
		w.requireConstraintRemoved()
	}
}

// While an action is pending, the old primary may be about to lose the role.
func TestSwitchoverWaitsWhileSomethingIsUnderWay(t *testing.T) {
	state := func(role crm.Role, pending string) crm.State {
		return crm.State{Nodes: []crm.Node{{Name: "n1", Online: true}, {Name: "n2", Online: true}},
			Instances: []crm.Instance{
				{Resource: "pgsqld", Node: "n1", Role: role, Pending: pending},
				{Resource: "pgsqld", Node: "n2", Role: crm.RoleUnpromoted},
			}}
	}
	p := progress{resource: "pgsqld", from: "n1", target: "n2"}
	for _, c := range []struct {
		state crm.State
		lost  bool
	}{
		{state(crm.RolePromoted, ""), false}, {state(crm.RolePromoted, "Demoting"), false},
		{state(crm.RoleUnpromoted, ""), false}, {state(crm.RolePromoted, "Demoting"), false},
		{state(crm.RolePromoted, "Monitoring"), true}, {state(crm.RolePromoted, ""), true},
	} {
		p.advance(c.state, time.Unix(1, 0))
		_, lost := p.targetLost(c.state)
		require.Equal(t, c.lost, lost, "%+v", c.state.Instances[0])
	}
}

// A preference for another node takes the role back once the constraint is gone.
func TestSwitchoverThatDoesNotLast(t *testing.T) {
	w := newSwitchoverFixture(t)
	w.Write("back.mon", w.mon(func(doc *etree.Document) {
		demoted(doc)
		onNode(doc, "n1").CreateAttr("pending", "Promoting")
	}))
	w.Tool("crm_mon", `if [ ! -e "$d/moved" ]; then cat "$d/now.mon"; exit; fi
if [ -e "$d/constraint" ]; then cat "$d/moved.mon"; exit; fi
echo >>"$d/looks"
case $(wc -l <"$d/looks") in 1) cat "$d/moved.mon";; 2|3) cat "$d/back.mon";; *) cat "$d/now.mon";; esac`)
	code, err := w.m.execute(t.Context())
	require.NoError(t, err)
	require.Equal(t, cli.ExitWrong, code, w.out.String())
	require.Equal(t, procedure.OutcomeReturned, w.m.v.Outcome)
	require.Contains(t, w.out.String(), "and demoted when the constraint was removed; the primary is n1\n")
	w.requireConstraintRemoved()
}

// The confirmation may come hours after the survey: the confirmed plan is executed, or nothing.
func TestSwitchoverLooksAgainAfterTheAnswer(t *testing.T) {
	t.Parallel()
	moved := func(t *testing.T) survey.Survey {
		f := commandtest.Situation(t, "healthy")
		commandtest.Change(f.State, "n1", func(i *crm.Instance, _ *crm.Node) { i.Role = crm.RoleUnpromoted })
		commandtest.Change(f.State, "n3", func(i *crm.Instance, _ *crm.Node) { i.Role = crm.RolePromoted })
		f.Others["n1"], f.Others["n3"] = f.Others["n3"], f.Others["n1"]
		return f
	}
	for name, c := range map[string]struct {
		then    func(t *testing.T) survey.Survey
		outcome procedure.Outcome
		reason  string
	}{
		"the same": {func(t *testing.T) survey.Survey {
			return commandtest.Situation(t, "healthy")
		}, procedure.OutcomeDone, ""},
		"another primary": {moved, procedure.OutcomeRefused, "the primary was n1 when you were asked, and is n3 now"},
		"somebody's move": {func(t *testing.T) survey.Survey {
			f := commandtest.Situation(t, "healthy")
			f.CIB.Locations = []crm.Location{{ID: "cli-prefer-pgsqld-clone", Resource: "pgsqld-clone", Node: "n3",
				Score: crm.Infinity, Role: crm.RolePromoted}}
			return f
		}, procedure.OutcomeRefused,
			"since you were asked, n3: constraint cli-prefer-pgsqld-clone wants the role Promoted on n3 (INFINITY)"},
	} {
		w := newSwitchoverFixture(t)
		w.m.Call.Stdin = strings.NewReader("yes\n")
		looks := 0
		code, err := w.run(procedure.Consent{}, func(_ context.Context, target string) (survey.Survey, Plan, error) {
			f := commandtest.Situation(t, "healthy")
			if looks++; looks == 2 {
				require.Equal(t, "n2", target, "what was agreed to")
				f = c.then(t)
			}
			return f, NewPlan(f, target), nil
		})
		require.NoError(t, err, name)
		require.Equal(t, 2, looks, name)
		require.Equal(t, c.outcome == procedure.OutcomeDone, code == cli.ExitWell, "%s: %s", name, w.out.String())
		if c.outcome == procedure.OutcomeDone {
			require.Contains(t, w.out.String(), "n2 is the primary now, after ", name)
			require.NoFileExists(t, filepath.Join(w.Dir, "constraint"), name)
			continue
		}
		require.Equal(t, cli.ExitWrong, code, name)
		require.Contains(t, strings.Join(strings.Fields(w.out.String()), " "),
			"refused, nothing was done: "+c.reason, name)
		require.False(t, commandtest.FileExists(filepath.Join(w.Dir, "moved")), name)
	}
	w := newSwitchoverFixture(t)
	looks := 0
	_, err := w.run(procedure.Consent{Yes: true}, func(_ context.Context, target string) (survey.Survey, Plan, error) {
		looks++
		f := commandtest.Situation(t, "healthy")
		return f, NewPlan(f, target), nil
	})
	require.NoError(t, err)
	require.Equal(t, 1, looks, "nobody was asked")
}

// panickingWriter is a terminal that panics at a given text.
type panickingWriter struct{ at string }

func (p panickingWriter) Write(text []byte) (int, error) {
	if strings.Contains(string(text), p.at) {
		panic("a mistake")
	}
	return len(text), nil
}

// A panic in any goroutine leaves no constraint behind, and is still seen. It ends the process, so the test runs a
// child.
func TestSwitchoverWithAMistake(t *testing.T) {
	const where, dir = "PGSQLMS_TEST_MISTAKE", "PGSQLMS_TEST_DIR"
	if os.Getenv(where) != "" {
		w := &switchoverFixture{T: t, Dir: os.Getenv(dir)}
		w.plan(panickingWriter{os.Getenv(where)}, os.Stderr)
		w.m.Call.RunAction(t.Context(), switchoverName, func(ctx context.Context, _ *cli.Call) (cli.ExitCode, error) {
			if os.Getenv(where) == "asker" {
				w.m.Call.Constraint.Store(&cli.ActiveConstraint{
					Constraint: "cli-prefer-pgsqld-clone", Remove: w.m.removeOnce,
				})
				wrong := func(context.Context) (query.Report, error) { panic("a mistake") }
				StartGap(ctx, w.m.Call, [2]PrimaryProbe{wrong, wrong}).Wait()
			}
			return w.m.execute(ctx)
		})
		return
	}
	for _, at := range []string{"n2 is promoted", "asker"} {
		w := newSwitchoverFixture(t)
		w.Write("constraint", "")
		bounded, cancel := context.WithTimeout(t.Context(), 30*time.Second)
		child := exec.CommandContext(bounded, os.Args[0], "-test.run=^TestSwitchoverWithAMistake$")
		child.Env = append(os.Environ(), where+"="+at, dir+"="+w.Dir)
		out, err := child.CombinedOutput()
		cancel()
		require.Error(t, err, string(out))
		require.Contains(t, string(out), "panic: a mistake", at)
		require.Contains(t, string(out), "pgsqlms switchover: constraint cli-prefer-pgsqld-clone is removed\n", at)
		require.NoFileExists(t, filepath.Join(w.Dir, "constraint"), at)
	}
}

// Ctrl-Z must not suspend the command while its constraint exists. SIGTSTP suspends only a process whose parent is in
// another process group of the session, so the test runs a child.
func TestSwitchoverIsNotStopped(t *testing.T) {
	const child = "PGSQLMS_TEST_STOP"
	if os.Getenv(child) != "" {
		stop := procedure.IgnorePipeAndSuspend()
		defer stop()
		os.Stdout.WriteString("ready\n")
		_, _ = bufio.NewReader(os.Stdin).ReadString('\n')
		os.Stdout.WriteString("on\n")
		return
	}
	cmd := exec.Command(os.Args[0], "-test.run=^TestSwitchoverIsNotStopped$")
	cmd.Env = append(os.Environ(), child+"=1")
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	in, err := cmd.StdinPipe()
	require.NoError(t, err)
	out, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	said := make(chan string)
	go func() {
		defer close(said)
		for lines := bufio.NewScanner(out); lines.Scan(); {
			said <- lines.Text()
		}
	}()
	require.Equal(t, "ready", <-said)
	require.NoError(t, cmd.Process.Signal(syscall.SIGTSTP))
	_, err = in.Write([]byte("\n"))
	require.NoError(t, err)
	select {
	case line := <-said:
		require.Equal(t, "on", line)
	case <-time.After(10 * time.Second):
		t.Error("it was stopped")
	}
	_ = cmd.Process.Kill()
	for range said {
	}
	_ = cmd.Wait()
}

// The gap that Pacemaker shows ends with the old primary's return, not with the target's refusal.
func TestSwitchoverProgressOfARefusal(t *testing.T) {
	p := progress{resource: "pgsqld", from: "n1", target: "n2"}
	look := func(old, target crm.Role, failed bool) crm.State {
		return crm.State{Instances: []crm.Instance{
			{Resource: "pgsqld", Node: "n1", Role: old}, {Resource: "pgsqld", Node: "n2", Role: target, Failed: failed},
		}}
	}
	for second, s := range []crm.State{
		look(crm.RolePromoted, crm.RoleUnpromoted, false), look(crm.RoleUnpromoted, crm.RoleUnpromoted, false),
		look(crm.RoleUnpromoted, crm.RolePromoted, true), look(crm.RoleUnpromoted, crm.RoleUnpromoted, false),
		look(crm.RolePromoted, crm.RoleUnpromoted, false),
	} {
		p.advance(s, time.Unix(int64(second), 0))
	}
	require.Equal(t, 4*time.Second, p.nextPrimary.Sub(p.lastPrimary))
}

// The constraint is removed on every path.
func TestSwitchoverRemovesItsConstraint(t *testing.T) {
	t.Run("after a signal", func(t *testing.T) {
		for _, s := range []syscall.Signal{syscall.SIGINT, syscall.SIGTERM} {
			w := newSwitchoverFixture(t)
			w.Write("moved.mon", "broken")
			ctx, stop := signal.NotifyContext(t.Context(), s)
			w.WhenFileExists("constraint", func() { _ = syscall.Kill(syscall.Getpid(), s) })
			code, err := w.m.execute(ctx)
			stop()
			require.NoError(t, err)
			require.Equal(t, cli.ExitUnknown, code)
			require.Equal(t, procedure.OutcomeInterrupted, w.m.v.Outcome)
			w.requireConstraintRemoved()
		}
	})
	t.Run("after a signal before cibadmin has ended", func(t *testing.T) {
		w := newSwitchoverFixture(t)
		w.Write("create", `touch "$d/begun"
while [ -e "$d/begun" ]; do sleep 0.05; done; sleep 0.2; touch "$d/moved" "$d/constraint"`)
		ctx, cancel := context.WithCancel(t.Context())
		w.WhenFileExists("begun", func() {
			cancel()
			os.Remove(filepath.Join(w.Dir, "begun"))
		})
		_, err := w.m.execute(ctx)
		require.NoError(t, err)
		w.requireConstraintRemoved()
	})
	t.Run("after the bound", func(t *testing.T) {
		commandtest.InBubble(t, func(t *testing.T) {
			w := newSwitchoverFixture(t)
			w.Write("moved.mon", "broken")
			w.m.v.Bound = 200 * time.Millisecond
			code, err := w.m.execute(t.Context())
			require.NoError(t, err)
			require.Equal(t, cli.ExitUnknown, code)
			require.Equal(t, procedure.OutcomeTimeout, w.m.v.Outcome)
			w.requireConstraintRemoved()
		})
	})
	t.Run("when cibadmin fails and has made it", func(t *testing.T) {
		w := newSwitchoverFixture(t)
		w.Write("create", `touch "$d/constraint"; echo 'timed out' >&2; exit 124`)
		code, err := w.m.execute(t.Context())
		require.NoError(t, err)
		require.Equal(t, cli.ExitUnknown, code)
		require.Contains(t, w.out.String(), "no switchover took place: cibadmin ended with exit code 124: timed out")
		w.requireConstraintRemoved()
	})
	t.Run("when it does not succeed at once", func(t *testing.T) {
		w := newSwitchoverFixture(t)
		w.Write("stuck", "")
		code, err := w.m.execute(t.Context())
		require.NoError(t, err)
		require.Equal(t, cli.ExitWell, code)
		w.requireConstraintRemoved()
	})
}

func TestSwitchoverAsJSON(t *testing.T) {
	w := newSwitchoverFixture(t)
	w.m.Call.Output = cli.OutputJSON
	_, err := w.m.execute(t.Context())
	require.NoError(t, err)
	var v View
	require.NoError(t, json.Unmarshal(w.out.Bytes(), &v))
	require.Equal(t, procedure.OutcomeDone, v.Outcome)
	require.Equal(t, "n2", v.Primary)
}

// The gap lasts from the last query that the old primary answered as a primary to the first answer of a new one, and is
// never underestimated.
func TestGap(t *testing.T) {
	start := time.Unix(1_000_000, 0)
	at := func(ms int) time.Time { return start.Add(time.Duration(ms) * time.Millisecond) }
	var g Gap
	g.note(true, at(0), at(10))
	g.note(true, at(200), at(230))
	g.note(false, at(1800), at(1820))
	g.note(false, at(2000), at(2020))
	require.Equal(t, 1620*time.Millisecond, g.Wait())
	var back Gap
	back.note(true, at(0), at(10))
	back.note(true, at(3000), at(3010))
	require.Equal(t, 3010*time.Millisecond, back.Wait(), "the old one is one again")
	require.Zero(t, (&Gap{}).Wait())
}
