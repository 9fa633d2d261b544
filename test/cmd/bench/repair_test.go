package main

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/test/lab"
)

func repairReport() *report {
	r := &report{Settings: map[string]map[string]string{},
		Agents: []agent{
			{Name: "pgsqlms", Path: "/bin/pgsqlms", Settings: recommended},
			{Name: "patroni", Path: lab.AgentPatroni, Settings: recommended},
		}}
	add := func(agent string, way repairWay, mb int, took float64, besideMB int64) {
		r.Repairs = append(r.Repairs,
			repairFigures{Turn: 1, Agent: agent, Way: way, MB: mb, Measured: true, Took: took, SinceLoss: took + 7,
				DivergedBytes: 64 << 10, SourceWALBytes: 160 << 20, Disk: diskFigures{Beside: besideMB << 20}})
	}
	add("pgsqlms", bySystem, 500, 4, 16)
	add("patroni", bySystem, 500, 5, 0)
	add("pgsqlms", byCommand, 500, 3, 16)
	add("pgsqlms", byHand, 500, 2, 0)
	add("pgsqlms", bySystem, 5000, 6, 16)
	add("patroni", bySystem, 5000, 5, 0)
	add("pgsqlms", byCommand, 5000, 4, 5000)
	add("pgsqlms", byHand, 5000, 2, 0)
	return r
}

func repairVerdicts(r *report) (verdicts []string) {
	for _, b := range r.repairBudgets(r.Agents[0]) {
		verdicts = append(verdicts, b.Found+": "+b.Verdict)
	}
	return verdicts
}

func TestRepairBudgets(t *testing.T) {
	r := repairReport()
	assert.Equal(t, []string{"1.50: met", "16 MB: met", "2.00: not met", "5000 MB: not met"}, repairVerdicts(r))
	assert.Empty(t, r.repairBudgets(r.Agents[1]))
	assert.Regexp(t,
		`500 MB +\| by itself +\| pgsqlms \| 1 \| +0 \| 4.00 s .* 11.00 s \| +64 kB \| +160 MB \| +0 MB \| +16 MB`,
		r.text())

	r.Repairs = append(r.Repairs, repairFigures{
		Turn: 2, Agent: "pgsqlms", Way: bySystem, MB: 500, Error: "no failover",
	})
	assert.Equal(t, "16 MB, and 1 without an end: not met", repairVerdicts(r)[1])
	assert.Contains(t, r.text(), "pgsqlms, 500 MB, by itself, turn 2: no failover")
}

func TestDiskWatch(t *testing.T) {
	const mb = 1 << 20
	dir := filepath.Join(t.TempDir(), "main")
	write := func(path string, size int) { require.NoError(t, os.WriteFile(path, make([]byte, size), 0o600)) }
	require.NoError(t, os.Mkdir(dir, 0o700))
	write(dir+"/table", 1)
	write(dir+".earlier", mb)

	w, err := watchDisk(t.Context(), dir, "table")
	require.NoError(t, err)
	write(dir+"/wal", 4*mb)
	write(dir+".kept", 2*mb)
	figures, err := w.end()
	require.NoError(t, err)
	assert.InDelta(t, 4*mb, figures.Growth, mb/2)
	assert.InDelta(t, 2*mb, figures.Beside, mb/2)

	w, err = watchDisk(t.Context(), dir, "table")
	require.NoError(t, err)
	require.NoError(t, os.Chtimes(dir+"/table", time.Time{}, time.Now().Add(time.Hour)))
	_, err = w.end()
	assert.ErrorContains(t, err, "expected a rewind in place")
}
