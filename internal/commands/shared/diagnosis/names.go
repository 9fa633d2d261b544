package diagnosis

import (
	"fmt"
	"strings"
)

// longestName is how many bytes PostgreSQL keeps of an application_name (NAMEDATALEN - 1).
const longestName = 63

// nameUnfit reports a node name that PostgreSQL would alter as an application_name. The primary would then never see
// that node streaming.
func nameUnfit(d *Diagnosis, v *Node) []Case {
	const result = ": the primary does not recognize this node's standby, so the node is not promoted, and no list " +
		"of synchronous standbys can name it"
	const todo = "give the node another name in the nodelist of corosync.conf, whatever its host name is, and the " +
		"same application_name in its primary_conninfo"
	switch {
	case d.KeptOffBy(v.Name) != "":
		return nil
	case len(v.Name) > longestName:
		return Report(
			fmt.Sprintf("the name is too long for PostgreSQL, which cuts an application_name of %d bytes to %d",
				len(v.Name), longestName)+result,
			fmt.Sprintf("at most %d bytes", longestName), todo)
	}
	return ReportIf(strings.ContainsFunc(v.Name, func(r rune) bool { return r < ' ' || r > '~' }),
		"the name has characters that PostgreSQL replaces in an application_name"+result,
		"printable ASCII characters only", todo)
}
