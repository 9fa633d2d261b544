package gate

import (
	"fmt"
	"strings"
	"time"
)

// The timers are the only elements of two sets. Their key is a constant.
const (
	key       = "meta mark & 0"
	isGuarded = key + " @guard"
	isShut    = isGuarded + " " + key + " != @open"
)

// table collects the commands for one table of nftables.
type table struct {
	strings.Builder
	name string
}

func (t *table) add(command, format string, args ...any) {
	fmt.Fprintf(t, "%s %s %s\n", command, t.name, fmt.Sprintf(format, args...))
}

// addChain adds a chain with these rules. Without a hook, other chains jump to it.
func (t *table) addChain(name, hook string, rules ...string) {
	if hook != "" {
		hook = "{ type filter " + hook + " priority -400; }"
	}
	t.add("add chain", "%s %s", name, hook)
	for _, rule := range rules {
		t.add("add rule", "%s %s", name, rule)
	}
}

// addTimers adds the table without any earlier rules, its timers, and the chain of the orders that set them.
func (t *table) addTimers(s Shape) {
	const udpHeader = 8
	order := func(length int, rule string) {
		t.add("add rule", "orders udp length %d %s drop", udpHeader+length, rule)
	}
	start := func(set string, d time.Duration) string {
		return fmt.Sprintf("update @%s { %s timeout %dms }", set, key, d.Milliseconds())
	}
	t.add("add table", "")
	t.add("flush table", "")
	for _, set := range []string{"open", "guard"} {
		t.add("add set", "%s { type mark; flags dynamic, timeout; size 256; }", set)
	}
	t.addChain("orders", "")
	order(askInstalled, "")
	order(askGuarded, isGuarded)
	order(askShut, isShut)
	order(lift, "delete @guard { "+key+" }")
	order(open, start("guard", s.Guard)+" delete @open { "+key+" }")
	for steps := 1; steps <= int(s.Longest/Step); steps++ {
		order(open+steps, start("open", time.Duration(steps)*Step)+" "+start("guard", s.Guard))
	}
}
