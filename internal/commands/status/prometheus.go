package status

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/election"
	"pgsqlms/metadata"
)

// metrics lists the metrics in the order of the output. They are those that other exporters lack.
var metrics = []metadata.Metric{
	{Name: "pgsqlms_info", Labels: "version, node", Help: "Version of pgsqlms, and the node that was asked."},
	{Name: "pgsqlms_well", Help: "1 if pgsqlms status finds nothing wrong, and nothing unknown."},
	{Name: "pgsqlms_problem", Labels: "code, node",
		Help: "Number of problems with this code that pgsqlms status reports now."},
	{Name: "pgsqlms_notice", Labels: "code, node",
		Help: "Number of notices with this code: states that are intended, temporary, or only a warning."},
	{Name: "pgsqlms_unknown", Labels: "code, node",
		Help: "Number of facts with this code that pgsqlms status could not determine."},
	{Name: "pgsqlms_writable", Help: "1 if clients can write: there is one primary, it has its virtual IP and no " +
		"full volume, and its commits do not hang for lack of a standby."},
	{Name: "pgsqlms_failover_ready",
		Help: "1 if another node would be promoted automatically after the loss of the primary's node, and " +
			"no known obstacle would keep clients from writing there."},
	{Name: "pgsqlms_standby_site",
		Help: "1 if the cluster is the standby of another site. It is then neither writable nor ready for a failover."},
	{Name: "pgsqlms_primary", Labels: "node", Help: "1 for the node that the promotion record names as the primary."},
	{Name: "pgsqlms_timeline", Help: "The primary's timeline, according to the promotion record. It rises with each " +
		"promotion."},
	{Name: "pgsqlms_diverged", Labels: "node",
		Help: "1 if the node has WAL that the primary lacks. pgsqlms rejoin repairs such a node."},
	{Name: "pgsqlms_election_waits", Help: "1 if no node is promoted because an election waits for a vote."},
	{Name: "pgsqlms_election_awaited", Labels: "node", Help: "1 for a node whose vote an election waits for."},
	{Name: "pgsqlms_lag_bytes", Labels: "node", Help: "WAL that the primary has and this node has not flushed."},
	{Name: "pgsqlms_replay_lag_bytes", Labels: "node",
		Help: "WAL that the primary has and this standby has not replayed; absent if unknown."},
	{Name: "pgsqlms_replay_lag_seconds", Labels: "node",
		Help: "Time by which this standby's replay is behind; 0 if it has replayed everything, absent if unknown."},
	{Name: "pgsqlms_replay_delay_seconds", Labels: "node",
		Help: "This standby's recovery_min_apply_delay: the replay lag that is intended."},
	{Name: "pgsqlms_archived_age_seconds", Labels: "node",
		Help: "Time since the node last archived a WAL file; only for nodes that archive."},
}

// Metrics returns the metrics, for the reference.
func Metrics() []metadata.Metric { return metrics }

// sample is one value of a metric.
type sample struct {
	labels []string // names and values in turn
	value  float64
}

// AskForMetrics adds to a survey what only the metrics need: Corosync's quorum, and the votes if no node is promoted.
func AskForMetrics(ctx context.Context, c *cli.Call, s survey.Surveyor, f *survey.Survey) {
	if f.StateErr == nil && f.PromotedNode() == "" {
		s.AskVotes(ctx, f)
	}
	s.AskCorosync(ctx, f, c.UID())
}

// PrometheusText formats a status in the text format of Prometheus, version 0.0.4.
func PrometheusText(d *diagnosis.Diagnosis, v View, version string) string {
	samples := samplesOf(d, v, version)
	var b strings.Builder
	for _, m := range metrics {
		if len(samples[m.Name]) == 0 {
			continue
		}
		fmt.Fprintf(&b, "# HELP %s %s\n# TYPE %[1]s gauge\n", m.Name, m.Help)
		for _, s := range samples[m.Name] {
			b.WriteString(m.Name + labelText(append([]string{"resource", v.Resource}, s.labels...)) + " " +
				strconv.FormatFloat(s.value, 'f', -1, 64) + "\n")
		}
	}
	return b.String()
}

func samplesOf(d *diagnosis.Diagnosis, v View, version string) map[string][]sample {
	all := map[string][]sample{}
	add := func(name string, value float64, labels ...string) {
		all[name] = append(all[name], sample{labels, value})
	}
	waits := diagnosis.Nominate(d)
	add("pgsqlms_info", 1, "version", version, "node", v.AskedOn)
	add("pgsqlms_well", boolValue(v.Well))
	add("pgsqlms_standby_site", boolValue(d.IsStandbySite()))
	if writes, known := writableIfKnown(d); known {
		add("pgsqlms_writable", boolValue(writes))
	}
	if ready, known := failoverReadyIfKnown(d); known {
		add("pgsqlms_failover_ready", boolValue(ready))
	}
	if is := len(waits.Awaits) > 0 || d.Has(diagnosis.ElectionWaits); is || d.Votes.Failure() == nil {
		add("pgsqlms_election_waits", boolValue(is))
	}
	all["pgsqlms_problem"], all["pgsqlms_notice"], all["pgsqlms_unknown"] = countCodes(v.Problems),
		countCodes(v.Notices), countCodes(v.Unknown)
	for _, node := range election.AwaitedNodes(waits.Awaits) {
		add("pgsqlms_election_awaited", 1, "node", node)
	}
	record, err := d.Record, d.RecordErr
	if err == nil {
		add("pgsqlms_timeline", float64(record.History.Timeline))
	}
	for _, n := range d.Nodes {
		if err == nil {
			add("pgsqlms_primary", boolValue(n.Name == record.Node), "node", n.Name)
		}
		add("pgsqlms_diverged", boolValue(n.IsDiverged()), "node", n.Name)
		for name, value := range figuresOf(d, n) {
			add(name, value, "node", n.Name)
		}
	}
	return all
}

// figuresOf returns what is known of a node's lag and archive, by the metrics' names.
func figuresOf(d *diagnosis.Diagnosis, n diagnosis.Node) map[string]float64 {
	figures, lag := map[string]float64{}, replayLagOf(d, n)
	if n.LagBytes != nil {
		figures["pgsqlms_lag_bytes"] = float64(*n.LagBytes)
	}
	if lag.bytes != nil {
		figures["pgsqlms_replay_lag_bytes"] = float64(*lag.bytes)
	}
	if lag.seconds != nil {
		figures["pgsqlms_replay_lag_seconds"] = *lag.seconds
	}
	if n.Role == diagnosis.RoleStandby {
		figures["pgsqlms_replay_delay_seconds"] = lag.delay
	}
	if n.ArchivedSeconds != nil {
		figures["pgsqlms_archived_age_seconds"] = *n.ArchivedSeconds
	}
	return figures
}

// countCodes returns one sample for each code and node, because Prometheus rejects duplicate labels.
func countCodes(found []cli.Remark) (samples []sample) {
	for _, one := range found {
		labels := []string{"code", one.Code, "node", one.Node}
		n := slices.IndexFunc(samples, func(s sample) bool { return slices.Equal(s.labels, labels) })
		if n < 0 {
			n, samples = len(samples), append(samples, sample{labels: labels})
		}
		samples[n].value++
	}
	return samples
}

func boolValue(is bool) float64 {
	if is {
		return 1
	}
	return 0
}

// labelValue escapes the special characters of a label's value.
var labelValue = strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`)

func labelText(pairs []string) string {
	var parts []string
	for pair := range slices.Chunk(pairs, 2) {
		parts = append(parts, pair[0]+`="`+labelValue.Replace(strings.ToValidUTF8(pair[1], "?"))+`"`)
	}
	return "{" + strings.Join(parts, ",") + "}"
}
