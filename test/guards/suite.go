package guards

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// suite is what one test binary is built from.
type suite struct{ dir, tag string }

var buildLine = regexp.MustCompile(`(?m)^//go:build (\w+)$`)

// suiteOf finds the test's function, and the build tag of its file.
func suiteOf(root string, t Test) (suite, error) {
	function, _, _ := strings.Cut(t.Name, "/")
	files, err := filepath.Glob(filepath.Join(root, t.Dir, "*_test.go"))
	if err != nil {
		return suite{}, err
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			return suite{}, err
		}
		if !strings.Contains(string(text), "\nfunc "+function+"(") {
			continue
		}
		if line := buildLine.FindSubmatch(text); line != nil {
			return suite{t.Dir, string(line[1])}, nil
		}
		return suite{dir: t.Dir}, nil
	}
	return suite{}, fmt.Errorf("%s has no test %s", t.Dir, function)
}

// sandboxed says whether the tests run in the lab's tree, which has PostgreSQL.
func (s suite) sandboxed() bool { return s.tag == "realpg" }
