package crm

import (
	"errors"
	"slices"
	"strconv"
	"strings"
)

// featureSet is the CRM feature set of the DC, which is the node with the oldest release. Pacemaker passes it to each
// action. Outside an action it is empty, and counts as the oldest.
type featureSet []int

const featureSetVariable = "OCF_RESKEY_crm_feature_set"

// The first feature sets with a replacement for what later releases deprecate.
var (
	promotedSince = featureSet{3, 10, 0} // Pacemaker 2.1.0: the role Promoted
	scoreSince    = featureSet{3, 19, 5} // Pacemaker 2.1.8: cibadmin --score
)

// FeatureSet returns the feature set that Pacemaker passes to each action.
func (c CIB) FeatureSet() string { return attr(c.root, "crm_feature_set") }

func parseFeatureSet(text string) (set featureSet) {
	for part := range strings.SplitSeq(text, ".") {
		n, err := strconv.Atoi(part)
		if err != nil {
			return nil
		}
		set = append(set, n)
	}
	return set
}

func (s featureSet) atLeast(first featureSet) bool { return slices.Compare(s, first) >= 0 }

// promotedRole returns the name of the promoted role in a constraint.
func (s featureSet) promotedRole() string {
	if s.atLeast(promotedSince) {
		return string(RolePromoted)
	}
	return "Master" // deprecated, and the only one that Pacemaker 2.0 knows
}

// exitUsage is the exit code of a tool that does not know an option (CRM_EX_USAGE).
const exitUsage = 64

func isUsage(err error) bool {
	var tool *ToolError
	return errors.As(err, &tool) && tool.Code == exitUsage
}
