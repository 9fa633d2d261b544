package settings

import (
	"context"
	"crypto/sha256"
	"net/netip"
	"slices"
	"strings"

	"pgsqlms/internal/pg/conftext"
	"pgsqlms/internal/pg/query"
)

// Rule is a line of pg_hba.conf.
type Rule struct {
	Type, Databases, Users, Address, Netmask, Method string

	Broken  bool              // PostgreSQL cannot parse it
	options [sha256.Size]byte // a hash, since they may hold a password; zero for none
}

const rulesSQL = `
SELECT type, pg_catalog.array_to_string(database, ','), pg_catalog.array_to_string(user_name, ','), address, netmask,
    auth_method,
       options, error IS NOT NULL
FROM pg_catalog.pg_hba_file_rules`

// ReadRules returns the rules that the file has now, in their order.
func ReadRules(ctx context.Context, conn *query.Conn) (rules []Rule, err error) {
	rows, err := conn.Rows(ctx, rulesSQL, 8)
	for _, r := range rows {
		rule := Rule{
			Type: r[0], Databases: r[1], Users: r[2], Address: r[3], Netmask: r[4], Method: r[5], Broken: r[7] == "t",
		}
		if r[6] != "" {
			rule.options = sha256.Sum256([]byte(r[6]))
		}
		rules = append(rules, rule)
	}
	return rules, err
}

// String returns the rule as a line of the file, without its options.
func (r Rule) String() string {
	if r.Broken {
		return "a line with an error"
	}
	line := strings.Join(
		strings.Fields(strings.Join([]string{r.Type, r.Databases, r.Users, r.Address, r.Netmask, r.Method}, " ")), " ")
	if r.options != [sha256.Size]byte{} {
		line += " (with its options)"
	}
	return line
}

// Listed returns the rule in the form in which it can be compared with a line of the file.
func (r Rule) Listed() conftext.Listed {
	address := r.Address
	if r.Netmask != "" {
		address = conftext.WithPrefixLength(address, r.Netmask)
	}
	return conftext.Listed{Type: r.Type, Databases: r.Databases, Users: r.Users, Address: address, Method: r.Method}
}

// SpoilsFile reports whether PostgreSQL loads no pg_hba.conf with this line, so that a reload keeps the former rules. A
// rule that merely cannot match, as hostssl without ssl, has an error too, but keeps its type.
func (r Rule) SpoilsFile() bool { return r.Broken && r.Type == "" }

// ShowRuleErrors is the query that lists such lines.
const ShowRuleErrors = "select * from pg_hba_file_rules where error is not null"

// isOfNode reports whether a rule may name a node, and so differs between nodes: one that rejects replication, or one
// that is only for the replication role from a single host. check tries those connections instead.
//
// The rules come from pg_hba_file_rules, which has no comments. So they are recognized by their content, and not by a
// marked block.
func (r Rule) isOfNode(role string) bool {
	ours := r.Users == role && !slices.ContainsFunc(strings.Split(r.Databases, ","), func(name string) bool {
		return name != "replication" && name != "postgres"
	})
	return r.Method == "reject" && (r.Databases == "replication" || ours) || ours && r.isForOneHost()
}

func (r Rule) isForOneHost() bool {
	mask, err := netip.ParseAddr(r.Netmask)
	if err != nil { // a name or a keyword
		return !slices.Contains([]string{"", "all", "samenet"}, r.Address) && !strings.HasPrefix(r.Address, ".")
	}
	return !mask.Next().IsValid() // all bits are set
}

// RuleDifference is how one node's pg_hba.conf differs from another's.
type RuleDifference struct {
	Lacks, Adds []Rule
	Reordered   bool // it has the same rules in another order; the first that matches counts
}

// None reports whether the rules are the same.
func (d RuleDifference) None() bool { return len(d.Lacks)+len(d.Adds) == 0 && !d.Reordered }

// CompareRules returns how other differs from base, apart from the rules that may name a node. role is the replication
// role.
func CompareRules(base, other []Rule, role string) RuleDifference {
	shared := func(rules []Rule) (kept []Rule) {
		for _, r := range rules {
			// each node requires TLS of the others, also for a role that they have used before
			namesNode := r.isOfNode(role) || r.Listed().IsTLSRule()
			if !namesNode && !slices.Contains(kept, r) { // a repeated rule has no effect
				kept = append(kept, r)
			}
		}
		return kept
	}
	without := func(rules, others []Rule) []Rule {
		return slices.DeleteFunc(slices.Clone(rules), func(r Rule) bool { return slices.Contains(others, r) })
	}
	base, other = shared(base), shared(other)
	d := RuleDifference{Lacks: without(base, other), Adds: without(other, base)}
	d.Reordered = d.None() && !slices.Equal(base, other)
	return d
}
