// Package subscription makes the subscriptions of a primary wait for its synchronous standbys.
//
// A subscription has its own synchronous_commit, which is off by default. It then confirms rows that no standby has,
// and after a failover the publisher does not send them again. Any other value is the administrator's choice.
package subscription
