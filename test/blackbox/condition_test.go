package blackbox

import (
	"fmt"
	"os"

	"pgsqlms/test/tiers"
)

// condition answers [name] in front of a line of a script.
func condition(name string) (bool, error) {
	switch name {
	case "full":
		return tiers.Full(), nil
	case "root":
		return os.Geteuid() == 0, nil
	case "terminal":
		t, err := openTerminal()
		if err == nil {
			t.text()
		}
		return err == nil, nil
	}
	return false, fmt.Errorf("no condition %q", name)
}
