package agent

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/ocf"
)

// Of the notifications in a switchover, only pre-demote and the standbys' post-promote have work to do.
func TestIdleNotifications(t *testing.T) {
	const prefix = "OCF_RESKEY_CRM_meta_notify_"
	request := func(action, kind, operation string, more ...string) ocf.Request {
		return ocf.ParseRequest([]string{action}, append([]string{
			"OCF_RESKEY_CRM_meta_on_node=b", prefix + "type=" + kind, prefix + "operation=" + operation,
			prefix + "active_uname=a b c", prefix + "promote_uname=b", prefix + "demote_uname=a",
			prefix + "promoted_uname=a", prefix + "unpromoted_uname=b c",
		}, more...), time.Now())
	}
	for _, c := range []struct {
		action, kind, operation string
		idle                    bool
		more                    []string
	}{
		{"notify", "post", "demote", true, nil},
		{"notify", "pre", "stop", true, nil},
		{"notify", "post", "stop", true, []string{prefix + "stop_uname=a"}},
		// no vote follows
		{"notify", "post", "stop", false, []string{prefix + "stop_uname=a", prefix + "promote_uname="}},
		{"notify", "post", "stop", true, []string{
			prefix + "stop_uname=c", prefix + "promote_uname=", prefix + "demote_uname=",
		}},
		{"notify", "post", "promote", true, nil},
		{"notify", "post", "promote", false, []string{prefix + "promote_uname=c"}},
		// no switchover
		{"notify", "post", "promote", true, []string{prefix + "promote_uname=c", prefix + "stop_uname=a"}},
		{"notify", "pre", "demote", false, nil},
		{"notify", "pre", "start", false, nil},
		{"notify", "pre", "promote", true, nil},
		{"notify", "pre", "promote", false, []string{prefix + "stop_uname=a"}}, // no switchover
		{"notify", "pre", "promote", false, []string{prefix + "stop_uname=c"}}, // a switchover, and a stop beside it
		{"notify", "pre", "promote", true, []string{prefix + "stop_uname=d", prefix + "promote_uname=c"}},
		{"stop", "post", "demote", false, nil},
	} {
		assert.Equal(t, c.idle, idle(request(c.action, c.kind, c.operation, c.more...)), "%+v", c)
	}
}
