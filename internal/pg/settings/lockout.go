package settings

import (
	"slices"

	"pgsqlms/internal/pg/conftext"
)

// LockOuts returns the rules for all nodes that shut out removed machines.
func (l List) LockOuts() (all []conftext.LockOut) {
	rules, _ := l.AccessRules() // no node applies unreadable rules
	for _, rule := range rules {
		if one, is := conftext.AsLockOut(rule); is {
			all = append(all, one)
		}
	}
	return all
}

// WithLockOuts returns a copy of the list whose rules begin with those of add, and lack those of drop.
func (l List) WithLockOuts(add, drop []conftext.LockOut) (List, error) {
	rules, err := l.AccessRules()
	if err != nil {
		return nil, err
	}
	rules = slices.DeleteFunc(rules, func(rule string) bool {
		one, is := conftext.AsLockOut(rule)
		return is && (slices.Contains(add, one) || slices.Contains(drop, one))
	})
	for _, one := range slices.Backward(add) {
		rules = slices.Insert(rules, 0, one.Line())
	}
	rules, err = ParseRules(rules)
	return l.WithAccessRules(rules), err
}
