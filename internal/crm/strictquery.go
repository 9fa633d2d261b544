package crm

import (
	"context"
	"fmt"
	"strings"
)

// PrivateOfAllStrict is like PrivateOfAll, but output that cannot be parsed is an error. It is for callers to whom a
// missing value means that all is well.
func (c *Cluster) PrivateOfAllStrict(ctx context.Context, name string) (map[string]string, error) {
	out, err := c.run(ctx, "attrd_updater", "-n", name, "-A", "-p", "-Q")
	if isAbsent(err) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return parseAttributeStrict(out, name)
}

func parseAttributeStrict(output, name string) (map[string]string, error) {
	for line := range strings.Lines(output) {
		if fields, ok := parseFields(line); strings.TrimSpace(line) != "" && (!ok || fields["name"] != name) {
			return nil,
				fmt.Errorf("attrd_updater has printed %q, expected the values of %s", strings.TrimSpace(line), name)
		}
	}
	return parseAttribute(output, name), nil
}
