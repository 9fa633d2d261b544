package crm

import "strings"

// Operations returns the operation history of all resources. Pacemaker keeps the last action of each kind on each node,
// and the last failure.
func (c CIB) Operations() []Operation { return c.history }

// primitiveName strips the instance number from a resource's name.
func primitiveName(name string) string {
	name, _, _ = strings.Cut(name, ":")
	return name
}
