//go:build lab

package pages

import "fmt"

// killAt runs a command, and kills it when it has printed a text so many times. It fails if the command has ended
// before.
func (r *reader) killAt(node, command, text string, times int) {
	r.t.Helper()
	r.as(node, fmt.Sprintf(`mkfifo /run/said; COLUMNS=200 %s >/run/said & exec 3</run/said; rm /run/said
		grep -m %d '%s' <&3; kill -KILL $!; wait $! || code=$?; [ "$code" = 137 ]`, command, times, text))
}
