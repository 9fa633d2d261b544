package lab

import (
	"context"
	"fmt"
)

// OtherSite is the machine of Config.OtherSite. It has PostgreSQL, configured as on a node, and is no member of the
// cluster.
const OtherSite = "site2"

// OtherSiteAddr is its address.
const OtherSiteAddr = netPrefix + "98"

var otherSite = Node{Name: OtherSite, ID: 88, Addr: OtherSiteAddr}

// StartOtherSite starts a copy of the primary at the other site, as a standby of the cluster.
func (l *Lab) StartOtherSite(ctx context.Context, primary string) error {
	if err := l.baseBackup(ctx, primary, OtherSite); err != nil {
		return err
	}
	return l.PgCtl(ctx, OtherSite, "start")
}

// FollowOtherSite makes a node whose instance is down a standby of the other site: a copy from there, which was run
// once and is shut down, and a primary_conninfo that leads there.
func (l *Lab) FollowOtherSite(ctx context.Context, node string) error {
	if err := l.baseBackup(ctx, OtherSite, node); err != nil {
		return err
	}
	path := l.PGConf() + "/postgresql.conf"
	text, err := l.ReadFile(node, path)
	if err != nil {
		return err
	}
	text = fmt.Appendf(text, "primary_conninfo = 'host=%s port=%s user=%s application_name=%s %s'\n", otherSite.Addr,
		pgPort, replUser, node, conninfoPatience)
	if err := l.WriteFile(node, path, text, 0o644, "postgres"); err != nil {
		return err
	}
	return l.runOnce(ctx, node)
}
