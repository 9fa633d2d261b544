package agent

import (
	"errors"
	"testing"
	"time"

	"pgsqlms/internal/agent/vote/hold"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/ocf"
	"pgsqlms/metadata"
)

// The version is published once, again after an upgrade, and by the next monitor after a failure. A monitor run by hand
// publishes nothing.
func TestTheVersionIsPublished(t *testing.T) {
	a, cluster := agenttest.New(map[string]string{})
	name := "b " + crm.VersionAttribute("pgsqld")
	tell := func(version string) {
		a.Program = version
		a.Wire()
		if !a.Req.Recurring() {
			actionsOn(a.Parts).resetPublished()
		}
		a.Status.PublishVersion(t.Context())
	}
	by := func(interval string) {
		a.Req.Request = ocf.ParseRequest([]string{"monitor"}, []string{
			"OCF_RESOURCE_INSTANCE=pgsqld", "OCF_RESKEY_CRM_meta_on_node=b", "OCF_RESKEY_CRM_meta_interval=" + interval,
			"OCF_RESKEY_CRM_meta_timeout=60000",
		}, time.Now())
	}
	by("0")
	tell("1.0")
	require.NotContains(t, cluster.Attributes, name, "by hand")
	by("2000")
	tell("0.9")
	delete(cluster.Attributes, name) // Pacemaker was started again
	by("0")
	tell("0.9")
	by("2000")
	tell("0.9")
	require.Equal(t, "0.9", cluster.Attributes[name], "after a probe")
	cluster.Failing = errors.New("attrd is away")
	tell("1.0")
	cluster.Failing = nil
	delete(cluster.Attributes, name) // where the fake has it all the same
	tell("1.0")
	require.Equal(t, "1.0", cluster.Attributes[name])
	delete(cluster.Attributes, name)
	tell("1.0")
	require.NotContains(t, cluster.Attributes, name, "once")
	tell("1.1")
	require.Equal(t, "1.1", cluster.Attributes[name])
}

// A monitor releases a WAL receiver that was halted for a vote too long ago, even if the instance does not answer.
func TestAMonitorReleasesAnOverdueHold(t *testing.T) {
	a, _ := agenttest.WithoutServer(t)
	a.Req.Request = agenttest.MonitorOf("Unpromoted", "3.16.1")
	for age, bound := range map[time.Duration]bool{0: true, time.Minute: false} {
		require.NoError(t, a.Receiver.Write(hold.Marker{Since: time.Now().Add(-age)}))
		_, _ = actionsOn(a.Parts).monitor(t.Context())
		_, still := a.Receiver.Current()
		require.Equal(t, bound, still, age)
	}
}

// No monitor follows if the start fails, and a node without a version passes for one with PAF.
func TestAProbePublishesTheVersion(t *testing.T) {
	for _, repair := range []string{metadata.RepairOff, metadata.RepairRewind} {
		a, cluster := agenttest.WithoutServer(t)
		a.Program, a.Conf.Repair = "2.0", repair
		a.UseRequest(ocf.ParseRequest([]string{"monitor"},
			[]string{"OCF_RESOURCE_INSTANCE=pgsqld", "OCF_RESKEY_CRM_meta_on_node=b"}, time.Now()))
		a.Wire()
		_, _ = actionsOn(a.Parts).monitor(t.Context())
		require.Equal(t, "2.0", cluster.Attributes["b "+crm.VersionAttribute("pgsqld")])
	}
}

// Failures may keep the instance stopped. The other nodes have it probed only if they see its version, which a restart
// of attrd loses.
func TestAStopPublishesTheVersionForARepair(t *testing.T) {
	for repair, want := range map[string]string{metadata.RepairRewind: "1.0", metadata.RepairOff: ""} {
		a, cluster := agenttest.New(map[string]string{})
		a.Program, a.Conf.Repair = "1.0", repair
		a.Wire()
		agenttest.NextAction(a, metadata.Stop, "stop_uname=b")
		actionsOn(a.Parts).withdraw(t.Context())
		require.Equal(t, want, cluster.Attributes["b "+crm.VersionAttribute("pgsqld")], repair)
	}
}
