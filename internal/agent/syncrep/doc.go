// Package syncrep keeps the rules in the record in step with synchronous_standby_names. With the parameter sync it also manages
// that setting, in the primary's monitor and in the notification after a stop. It owns the private attribute "keeps-list".
// Before a standby is started, it ends the walsender of that standby's last run.
//
// What an election must know comes first: before the setting changes, the record has every rule under which a commit may be
// acknowledged, on every node that could vote by it. Package election decides which rule is wanted (StandbySet.Rule) and which
// rules the record keeps (Record.Keep). Next decides the order of the steps, and Keeper.runChange carries them out.
package syncrep
