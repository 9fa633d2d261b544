package pacemakerlog

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func nodeOfID(id string) string { return map[string]string{"1": "n1", "2": "n2"}[id] }

func TestReadLogLine(t *testing.T) {
	const magic = "13:24:0:3f4a526f-d9fa-4878-8810-d64a5fccf16d"
	for line, want := range map[string]Event{
		"x notice: Node n3 state is now lost | nodeid=3 previous=member source=pcmk__reap_unseen_nodes": {
			Kind: Lost, Node: "n3",
		},
		"x notice: Requesting fencing (reboot) of node n3 | action=1 timeout=180000": {
			Kind: FenceAsked, Node: "n3",
		},
		"x notice: Requesting fencing (reboot) targeting node n3 | action=1 timeout=180000": {
			Kind: FenceAsked, Node: "n3",
		},
		"x notice: Operation 'reboot' targeting n3 by n1 for pacemaker-controld.39@n1: OK (complete) | id=610af4dc": {
			Kind: Fenced, Node: "n3",
		},
		"x error: Result of promote operation for pgsqld on n1: Timed Out after 1m (x) | graph action confirmed; " +
			"call=7 key=pgsqld_promote_0": {
			Kind: Ended, Operation: "promote", Resource: "pgsqld", Node: "n1", Code: -1, Broken: true},
		"x info: Result of monitor operation for pgsqld on n1: Cancelled | graph action confirmed; call=7 " +
			"key=pgsqld_monitor_1000": {
			Kind: Ended, Operation: "monitor", Resource: "pgsqld", Node: "n1", Code: -1},
		"x notice: Operation 'reboot' targeting n1 on n2 for pacemaker-controld.58@n3.c30efcf7: OK": {Kind: Fenced,
			Node: "n1"},
		"x error: Operation 'reboot' targeting n2 by n3 for pacemaker-controld.56@n3: Error occurred (complete) | " +
			"id=2": {Kind: FenceFailed, Node: "n2", Text: "Error occurred (complete)"},
		"x notice: Requesting local execution of promote operation for pgsqld:1 on n2 | transition_key=1": {
			Kind: Begun, Operation: "promote", Resource: "pgsqld", Node: "n2",
		},
		"x notice: Result of promote operation for pgsqld on n2: ok | CIB update 37": {
			Kind: Ended, Operation: "promote", Resource: "pgsqld", Node: "n2",
		},
		"x notice: Result of promote operation for pgsqld on n2: 0 (ok) | call=42": {
			Kind: Ended, Operation: "promote", Resource: "pgsqld", Node: "n2",
		},
		"x notice: Result of promote operation for pgsqld on n3: error (waits) | CIB update 144; call=73 rc=1": {
			Kind: Ended, Operation: "promote", Resource: "pgsqld", Node: "n3", Code: 1,
		},
		"x 	info: pgsqld notify (call 18, PID 572) exited with status 0 (execution time 99ms)": {
			Kind: Ended, Operation: "notify", Resource: "pgsqld", Code: -1,
		},
		`x info: ++ /cib/status/node_state[@id='1']/lrm[@id='1']/lrm_resources/lrm_resource[@id='vip']:  <lrm_rsc_op ` +
			`id="vip_last_0" operation_key="vip_start_0" operation="start" transition-magic="0:0;` + magic +
			`" rc-code="0"/>`: {
			Kind: Ended, Operation: "start", Resource: "vip", Node: "n1", InCIB: true},
		"x info: +  " +
			"/cib/status/node_state[@id='2']/lrm[@id='2']/lrm_resources/lrm_resource[@id='pgsqld']/lrm_rsc_op[@id='pgsqld_last_0']:  @operation_key=pgsqld_promote_0, @operation=promote, @transition-magic=-1:193;" + magic + ", @rc-code=193, @op-status=-1": {
			Kind: Begun, Operation: "promote", Resource: "pgsqld", Node: "n2", InCIB: true},
	} {
		r := Reader{NodeOfID: nodeOfID}
		got, found := r.Read(line)
		require.True(t, found, line)
		require.Equal(t, want, got, line)
	}
	for _, line := range []string{
		// unfencing
		"x notice: Operation 'on' targeting n3 by n1 for pacemaker-controld.39@n1: OK (complete) | id=610af4dc",
		"", "x Operation 'reboot' [543] targeting n1 using fencing returned 0",
		"x Requesting peer fencing (reboot) targeting n3 | id=e7",
		"x Result of ", "x Node is now", "x +  " +
			"/cib/status/node_state[@id='9']/lrm/lrm_resource[@id='p']/lrm_rsc_op[@id='p_last_0']:  " +
			"@operation=start, @transition-magic=0:0;1:2:0:x",
	} {
		r := Reader{NodeOfID: nodeOfID}
		_, found := r.Read(line)
		require.False(t, found, line)
	}
}

// The end of an operation does not name it in the CIB. What a node that comes back puts
// in the place of an older one is not taken for that, and neither is a probe.
func TestOperationsInTheCIB(t *testing.T) {
	const place = "x info: +  " +
		"/cib/status/node_state[@id='2']/lrm[@id='2']/lrm_resources/lrm_resource[@id='pgsqld']/lrm_rsc_op[@id='pgsqld_last_0']:  "
	const begun = place +
		"@operation_key=pgsqld_promote_0, @operation=promote, @transition-magic=-1:193;13:24:0:x, @rc-code=193"
	const ended = place + "@transition-magic=0:1;13:24:0:x, @exit-reason=not promoted: waits for n1, n2 or n3, " +
		"@call-id=7, @rc-code=1, @exec-time=19"
	r := Reader{NodeOfID: nodeOfID}
	_, found := r.Read(ended)
	require.False(t, found, "the end of nobody knows what")
	_, found = r.Read(begun)
	require.True(t, found)
	e, found := r.Read(ended)
	require.True(t, found)
	require.Equal(t, Event{Kind: Ended, Operation: "promote", Resource: "pgsqld", Node: "n2", Code: 1,
		Text: "not promoted: waits for n1, n2 or n3", InCIB: true}, e)

	e, found = r.Read(place + "@transition-magic=0:7;5:36:7:x, @call-id=52, @rc-code=7")
	require.True(t, found)
	require.Equal(t, "monitor", e.Operation)

	_, found = r.Read("x info: -- /cib/status/node_state[@id='2']/lrm[@id='2']")
	require.False(t, found)
	_, found = r.Read(ended)
	require.False(t, found)
}

func FuzzReader(f *testing.F) {
	f.Add("x info: +  /cib/status/node_state[@id='2']/lrm/lrm_resource[@id='p']/lrm_rsc_op[@id='p_last_0']:  " +
		"@operation=start, @transition-magic=0:0;1:2:0:x")
	f.Add("x info: ++ /cib/status/node_state[@id='1']/lrm_resource[@id='v']:  <lrm_rsc_op id=\"v_last_0\" " +
		"operation=\"start\" transition-magic=\"0:0;1:2:7:x\"/>")
	f.Add("x error: Operation 'reboot' targeting n2 by n3 for c: Error occurred (complete) | id=2")
	f.Add("x notice: Result of promote operation for pgsqld on n3: error (waits) | call=73 rc=1")
	r := Reader{NodeOfID: nodeOfID}
	f.Fuzz(func(t *testing.T, line string) {
		if e, found := r.Read(line); found && (e.Kind == "" || e.InCIB && e.Node == "") {
			t.Errorf("%q: %+v", line, e)
		}
	})
}
