// Package upstream makes a cascading standby stream from the node that the topology names, as long as that is harmless
// and works. It owns pg.Route.Upstream.
//
// The primary is the default, and every doubt leads back to it. A standby is started on the primary, and resumed on it
// after a vote. So what keeps a standby from a replaced primary, or from one that it has diverged from, holds for a
// cascading one, too. Only a monitor leads it to its upstream, after it has compared the three servers.
//
// SiteFollower leads a standby to the primary of another site. HostKeeper keeps the list of nodes in primary_conninfo.
// AddressKeeper gives the WAL receiver the last known addresses while the name service fails.
package upstream
