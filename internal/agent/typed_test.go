package agent

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/ocf"
)

// onlyCIB is a cluster of which nothing else may be asked.
type onlyCIB struct {
	system.Cluster
	resources []crm.Resource
	err       error
}

func (c onlyCIB) CIB(context.Context) (crm.CIB, error) { return crm.CIB{Resources: c.resources}, c.err }

// typed runs an action on a system without a host or an instance, so that any use of them panics.
func typed(t *testing.T, cluster onlyCIB, action string, environ ...string) string {
	t.Helper()
	var said strings.Builder
	code := RunOn(t.Context(), system.System{Cluster: cluster},
		Process{Args: []string{action}, Environ: environ, Stderr: &said, Started: time.Now()})
	assert.Equal(t, ocf.ErrArgs, code, action)
	return said.String()
}

// With the default parameters, "pgsqlms stop" would stop the PostgreSQL of Enterprise Linux.
func TestAnActionWithoutAResourceIsRefused(t *testing.T) {
	for action, meant := range map[string]string{
		"start": "pgsqlms status", "stop": "pgsqlms restart", "reload": "pgsqlms config set",
		"promote": "pgsqlms switchover", "demote": "pgsqlms switchover", "monitor": "pgsqlms status",
		"validate-all": "pgsqlms check", "notify": "pgsqlms --help",
		"restart-primary": "pgsqlms --help", "watch-postmaster": "pgsqlms --help",
	} {
		for _, environ := range [][]string{nil, {"OCF_ROOT=/usr/lib/ocf"}, {"OCF_RESOURCE_INSTANCE="}} {
			said := typed(t, onlyCIB{}, action, environ...)
			assert.Contains(t, said, "pgsqlms: "+action+" is for Pacemaker to call, and nothing was done")
			assert.Contains(t, said, "; to do: "+meant)
		}
	}
}

func TestATypedStopNamesTheCloneOnlyIfThatIsCertain(t *testing.T) {
	one := []crm.Resource{{Name: "sales", Clone: "sales-ha"}}
	assert.Contains(t, typed(t, onlyCIB{resources: one}, "stop"), "pcs resource disable sales-ha stops it on all nodes")
	two := []crm.Resource{one[0], {Name: "stock", Clone: "stock-ha"}}
	for _, cluster := range []onlyCIB{{resources: two}, {err: errors.New("not connected")}} {
		assert.NotContains(t, typed(t, cluster, "stop"), "disable")
	}
}
