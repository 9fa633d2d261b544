package crm

import (
	"context"
	"strings"

	"pgsqlms/internal/ocf"
	"pgsqlms/internal/text/secret"
)

// StatusAttribute returns the name of the node attribute in which crm_mon -A shows a problem with the node's instance.
func StatusAttribute(resource string) string { return resource + "-status" }

// SetStatus sets the status attribute until the node's next reboot, or deletes it if text is empty.
func (c *Cluster) SetStatus(ctx context.Context, node, resource, text string) error {
	action := "--update=" + ShownStatus(text)
	if text == "" {
		action = "-D"
	}
	_, err := c.run(ctx, "attrd_updater", "-n", StatusAttribute(resource), "-N", node, action)
	return err
}

const (
	// MaxStatus is the longest status that crm_mon shows without breaking its table.
	MaxStatus = 240
	// MaxExitReason is how much Pacemaker keeps of an exit reason.
	MaxExitReason = 128
)

const ellipsis = " ..."

// ShownStatus returns the value of the status attribute for a text. That is printable ASCII without double quotes,
// because Pacemaker's releases differ in how they treat the rest, and has no password. A long text ends with the
// command that shows all of it.
func ShownStatus(text string) string {
	text = strings.Map(func(r rune) rune {
		switch {
		case r == '"' || r == '`':
			return '\''
		case r < ' ' || r > '~':
			return ' '
		}
		return r
	}, secret.Hide(text))
	if len(text) < MaxStatus {
		return text
	}
	const more = ocf.HelpMark + "pgsqlms status"
	const left = MaxStatus - len(ellipsis+more) - 1
	return WithoutCutWord(text[:left], left) + more
}

// WithoutCutWord mends the end of a text that may have been cut at that length. It drops what is left of a remedy, or
// else of a word.
func WithoutCutWord(text string, length int) string {
	if len(text) != length {
		return text
	}
	if found, _, cut := strings.Cut(text, ocf.HelpMark); cut {
		return found
	}
	for n := len("; "); n < len(ocf.HelpMark); n++ {
		if found, cut := strings.CutSuffix(text, ocf.HelpMark[:n]); cut {
			return found
		}
	}
	if blank := strings.LastIndexByte(text, ' '); blank > 0 {
		text = text[:blank]
	}
	return text + ellipsis
}
