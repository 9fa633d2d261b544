package lab

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

func TestExecuted(t *testing.T) {
	const events = `# tracer: nop
 pacemaker-execd-101   [001] .....  5207.1: sched_process_fork: comm=pacemaker-execd pid=101 child_comm=pacemaker-execd child_pid=205
           <...>-205   [000] .....  5207.2: sched_process_exec: filename=/usr/lib/ocf/resource.d/heartbeat/pgsqlms pid=205 old_pid=205
         pgsqlms-205   [000] .....  5207.2: sched_process_fork: comm=pgsqlms pid=205 child_comm=pgsqlms child_pid=206
         pgsqlms-206   [000] .....  5207.2: sched_process_fork: comm=pgsqlms pid=206 child_comm=pgsqlms child_pid=207
           <...>-207   [000] .....  5207.3: sched_process_exec: filename=/usr/sbin/crm_attribute pid=207 old_pid=207
 pacemaker-execd-101   [001] .....  5207.4: sched_process_fork: comm=pacemaker-execd pid=101 child_comm=pacemaker-execd child_pid=208
           <...>-208   [000] .....  5207.5: sched_process_exec: filename=/usr/lib/ocf/resource.d/heartbeat/IPaddr2 pid=208 old_pid=208
              sh-301   [000] .....  5207.6: sched_process_exec: filename=/bin/sh pid=301 old_pid=301
              sh-302   [000] .....  5207.6: sched_process_exec: filename=/bin/sh pid=302 old_pid=302
`
	assert.Equal(t, Executed{
		"pgsqlms": {"pgsqlms": 1, "crm_attribute": 1}, "IPaddr2": {"IPaddr2": 1}, "": {"sh": 2},
	}, executed(events, 0, 2*time.Hour))
	spent := Spent{events: events, zero: time.Unix(0, 0)}
	assert.Equal(t, Executed{"pgsqlms": {"crm_attribute": 1}},
		spent.ProgramsBetween(time.UnixMilli(5207250), time.UnixMilli(5207450)),
		"its agent began earlier")
}

func TestExecutorsChildren(t *testing.T) {
	const rest = ") S 90 90 90 0 -1 4194560 2051 310772 0 0 7 11 120 35 20 0 1 0 52071 49549312"
	used, found := executorsChildren("101 (pacemaker-execd" + rest)
	assert.True(t, found)
	assert.Equal(t, 1550*time.Millisecond, used)
	_, found = executorsChildren("102 (postgres" + rest)
	assert.False(t, found)
}
