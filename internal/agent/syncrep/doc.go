// Package syncrep keeps the rules in the record in step with synchronous_standby_names, which is called the list here.
// Unless sync is false it also manages the list: in the primary's monitor, and in the notifications after a stop or
// a promotion. It owns the private attribute "keeps-list".
//
// An election learns from the record whose votes it needs. So before the list changes, the record must have every rule
// under which a commit may be acknowledged, on every node that could vote by that record. Example: n1 changes
// ANY 1 (n2) to ANY 1 (n2, n3). n3 alone confirms a commit, and n1 is lost. If n2 knew only the old rule, it would be
// elected by its own vote, without that commit.
//
// Package election defines the terms. It also decides which rule is wanted (StandbySet.Rule), and which rules the
// record keeps (Record.Keep). This package gathers the facts, and takes the steps in a safe order. In the examples, n1
// is the primary unless they say otherwise.
//
// # Reading order
//
//  1. syncrep.go and state.go: the Changer, its intervals, and what it remembers between actions.
//  2. record.go: the entry points on a primary, such as [Changer.KeepRecord].
//  3. stages.go and change.go: [Next] decides the order of a change's steps, and Changer.runChange takes them.
//  4. stored.go: the wait until the other nodes have stored the record of a looser rule.
//  5. wanted.go: which standbys the list should name. excluded.go, cascade.go and outsiders.go have the special cases.
//  6. setting.go: how the setting is written, and what happens if somebody else sets it. own.go: the user's list.
//  7. prepare.go: the list of a standby, which comes into force with its promotion.
//  8. majority.go and election.go: what a later election may assume.
//  9. senders.go: the walsender that is left from a standby's last run.
package syncrep
