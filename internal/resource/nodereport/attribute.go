// Package nodereport is what an agent tells the commands about its node, as codes and values in private attributes. The
// commands make the sentences, because crm_mon has space for 240 characters of a status, and Pacemaker keeps 128 of an
// exit reason.
//
// The values are JSON. A newer agent may add fields and codes, and PAF publishes nothing.
package nodereport

import (
	"encoding/json"
	"fmt"
	"net/url"
	"strings"

	"pgsqlms/internal/text/secret"
)

// Report is the content of an attribute.
type Report interface{ Status | SelfTest | TLS }

// encode returns JSON without secrets, in printable ASCII, and with single quotes for double ones: attrd_updater
// escapes nothing.
func encode[T Report](r T) string {
	text, _ := json.Marshal(r) // these types always marshal
	var b strings.Builder
	for _, c := range secret.HideJSON(text) {
		switch {
		case c == '"':
			b.WriteByte('\'')
		case c < ' ' || c > '~' || strings.IndexByte(`%'\`, c) >= 0:
			fmt.Fprintf(&b, "%%%02X", c)
		default:
			b.WriteByte(c)
		}
	}
	return b.String()
}

// Decode parses the values of an attribute, by node.
func Decode[T Report](values map[string]string) (map[string]T, error) {
	all := map[string]T{}
	for node, value := range values {
		var r T
		text, err := url.PathUnescape(strings.ReplaceAll(value, "'", `"`))
		if err == nil {
			err = json.Unmarshal([]byte(text), &r)
		}
		if err != nil {
			return nil, fmt.Errorf("the report of %s: %w", node, err)
		}
		all[node] = r
	}
	return all, nil
}
