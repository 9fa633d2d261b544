package pacemaker_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/agent/pacemaker"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/ocf"
	"pgsqlms/metadata"
)

type hanging struct{ system.Cluster }

func (hanging) SetProperty(ctx context.Context, _, _ string) error {
	<-ctx.Done()
	return ctx.Err()
}

func TestTheTimeOfACallDependsOnItsActionAndStep(t *testing.T) {
	const timeout = 100 * time.Second
	for _, c := range []struct {
		action       string
		step, expect time.Duration
	}{
		{metadata.Monitor, timeout, 2 * time.Second},
		{metadata.Notify, timeout, 2 * time.Second},
		{metadata.Demote, timeout, 2 * time.Second},
		{metadata.Stop, timeout, 2 * time.Second},
		{metadata.Start, timeout, 80 * time.Second},
		{metadata.Promote, timeout, 80 * time.Second},
		{"restart-primary", timeout, 80 * time.Second},
		{metadata.Monitor, 50 * time.Second, 50 * time.Second},
		{metadata.Promote, time.Second, time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			req := ocf.Request{Action: c.action, Timeout: timeout, Deadline: began.Add(timeout)}
			ctx, cancel := context.WithTimeout(t.Context(), c.step)
			defer cancel()
			assert.Error(t, pacemaker.NewClient(hanging{}, &req).SetProperty(ctx, "pgsqld", ""))
			assert.Equal(t, c.expect, time.Since(began), "%+v", c)
		})
	}
}

type accepting struct{ system.Cluster }

func (accepting) BanPromotion(context.Context, string, string, time.Time) error  { return nil }
func (accepting) SetNodeAttribute(context.Context, string, string, string) error { return nil }
func (accepting) DeleteCommandNote(context.Context, crm.CommandNote) error       { return nil }
func (accepting) DeleteNoteAndConstraint(context.Context, crm.CommandNote) error { return nil }
func (accepting) AddLinkRule(context.Context, string) error                      { return nil }
func (accepting) LetCrashedStart(context.Context, string, string) error          { return nil }
func (accepting) ForgetNode(context.Context, string) error                       { return nil }

func TestAMinorityDoesNotWriteToTheConfiguration(t *testing.T) {
	ctx, client := t.Context(), pacemaker.NewClient(accepting{}, &ocf.Request{})
	for _, c := range []struct {
		quorum bool
		policy string
		expect error
	}{
		{true, crm.NoQuorumStop, nil},
		{false, crm.NoQuorumIgnore, nil},
		{false, crm.NoQuorumStop, crm.ErrNoQuorum},
		{false, crm.NoQuorumFreeze, crm.ErrNoQuorum},
	} {
		cib := crm.CIB{Quorum: c.quorum, Properties: map[string]string{crm.NoQuorumProperty: c.policy}}
		for n, err := range []error{
			client.BanPromotion(ctx, cib, "clone", "n1", time.Time{}),
			client.SetNodeAttribute(ctx, cib, "n1", "name", "value"),
			client.DeleteCommandNote(ctx, cib, crm.CommandNote{}),
			client.DeleteNoteAndConstraint(ctx, cib, crm.CommandNote{}),
			client.AddLinkRule(ctx, cib, "ip"),
			client.RemoveCrashedBan(ctx, cib, "clone", "n1"),
			client.ForgetNode(ctx, cib, "n4"),
		} {
			assert.Equal(t, c.expect, err, "write %d with %+v", n, c)
		}
	}
}
