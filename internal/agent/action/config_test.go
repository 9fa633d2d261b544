package action_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/sys/runner"
)

func hang(ctx context.Context) error {
	<-ctx.Done()
	return ctx.Err()
}

// A hung name service leaves most of an action's time: stop must still be able to end the server.
func TestNameServiceThatHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 400*time.Millisecond)
		defer cancel()
		req := ocf.ParseRequest([]string{"stop"},
			[]string{"OCF_RESKEY_pgdata=" + t.TempDir(), "OCF_RESKEY_system_user=far"}, time.Now())
		c := action.ReadConfig(ctx, withNameService(hang), req, "")
		assert.NoError(t, ctx.Err(), "nothing is left of the action's time")
		require.Len(t, c.Problems, 1)
		assert.ErrorContains(t, c.Problems[0], `no user "far"`)
	})
}

// A demotion validates nothing, and still starts no instance as a substitute user. It bans the node for a user that
// does not exist, but not for a failed lookup.
func TestDemotionWithoutTheSystemUser(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		unknown := func(context.Context) error { return runner.ErrUnknownUser }
		broken := func(context.Context) error { return errors.New("/usr/bin/getent exited with 1: ") }
		for _, c := range []struct {
			answer func(context.Context) error
			want   ocf.ExitCode
		}{{hang, ocf.ErrGeneric}, {broken, ocf.ErrGeneric}, {unknown, ocf.ErrInstalled}} {
			ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
			req := ocf.ParseRequest([]string{"demote"}, []string{
				"OCF_RESKEY_pgdata=" + t.TempDir(), "OCF_RESKEY_system_user=far",
			},
				time.Now())
			a := agenttest.On(t, &agenttest.FakeCluster{}, req)
			*a.Conf = action.ReadConfig(ctx, withNameService(c.answer), req, "")
			cancel()
			assert.Equal(t, c.want, ocf.CodeOf(a.Server.StartStandby(t.Context())))
			assert.Equal(t, c.want, ocf.CodeOf(a.Validator.CheckAll(t.Context())), "nor does a start")
		}
	})
}

// nameService replaces the machine's lookup of users.
type nameService struct {
	system.Host
	answer func(context.Context) error
}

func (n nameService) LookupUser(ctx context.Context, _ string) (runner.User, error) {
	return runner.User{}, n.answer(ctx)
}

func withNameService(answer func(context.Context) error) system.System {
	return system.System{Host: nameService{agenttest.LocalHost, answer}, Open: system.OpenLocal}
}
