package sim

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
)

// ReadPlan reads a file that WritePlan has written.
func ReadPlan(path string) (p Plan, err error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return p, err
	}
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&p); err != nil {
		return p, fmt.Errorf("%s: %w", path, err)
	}
	if p.Setup.Nodes < 2 {
		return p, fmt.Errorf("%s: the plan has %d nodes, and needs at least 2", path, p.Setup.Nodes)
	}
	return p, nil
}

// WritePlan writes a plan as JSON, with one line for each fault. Durations are in nanoseconds.
func WritePlan(path string, p Plan) error {
	text, err := json.Marshal(p)
	if err != nil {
		return err
	}
	for _, start := range []string{`"Setup":`, `"Faults":`, `{"When":`} {
		text = bytes.ReplaceAll(text, []byte(start), []byte("\n"+start))
	}
	return os.WriteFile(path, append(text, '\n'), 0o644)
}
