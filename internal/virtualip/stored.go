package virtualip

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"pgsqlms/internal/sys/runner"
)

// attrd forgets the connections when all nodes are reset, as by their watchdogs after an outage of the network. So the
// nodes also keep the values of ClientsAttribute in a file, one in each line.

// StoreClients writes the values that the nodes have. Without any, the last ones stay: attrd may have just started.
func StoreClients(path string, values map[string]string) error {
	lines := slices.DeleteFunc(slices.Sorted(maps.Values(values)), func(value string) bool { return value == "" })
	if len(lines) == 0 {
		return nil
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return runner.ReplaceDurably(path, []byte(strings.Join(slices.Compact(lines), "\n")+"\n"))
}

func readStoredClients(path string) (values []string, err error) {
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return slices.Collect(strings.Lines(string(text))), err
}
