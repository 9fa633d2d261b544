package cli

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"pgsqlms/internal/text/console"
	"pgsqlms/internal/text/secret"
)

// Output is an output format.
type Output string

const (
	OutputText       Output = "text"
	OutputJSON       Output = "json"
	OutputPrometheus Output = "prometheus" // of status only
	OutputNagios     Output = "nagios"     // the same
)

func Indent(text, by string) string {
	var b strings.Builder
	for line := range strings.Lines(text) {
		b.WriteString(by + line)
	}
	return b.String()
}

// Print writes a view in the requested format.
func (c *Call) Print(v any, text func(console.Style) string) error {
	if c.Output == OutputJSON {
		return WriteJSON(c, v)
	}
	_, err := fmt.Fprint(c.Stdout, c.Remedies.InText(text(c.Style())))
	return err
}

// WriteJSON writes one JSON document: indented, or with --watch on one line.
func WriteJSON(c *Call, v any) error {
	var document bytes.Buffer
	e := json.NewEncoder(&document)
	e.SetEscapeHTML(false)
	if !c.OneLine {
		e.SetIndent("", "  ")
	}
	if err := e.Encode(v); err != nil {
		return err
	}
	_, err := c.Stdout.Write(secret.HideJSON(c.Remedies.InJSON(document.Bytes())))
	return err
}

func TimeOrNil(t time.Time) *time.Time {
	if t.IsZero() {
		return nil
	}
	return &t
}
