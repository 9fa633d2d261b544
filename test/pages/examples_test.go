package pages

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

var (
	skipsQuestion = regexp.MustCompile(`\s--yes\b`)
	cannotAsk     = regexp.MustCompile(`systemd-run |ExecStart=|ansible\.builtin\.`)
	overwrites    = regexp.MustCompile(`\bcat\s*(?:<<-?\s*[^\s>]+\s*)?>[^>]|\s[12]?>\s*"?[/~$]`)
	harmless      = regexp.MustCompile(`\(set -C;.*\)|>\s*/dev/null`)
	inlineCommand = regexp.MustCompile("`(?:pgsqlms|pcs|cat|echo|printf) [^`]*`")
)

// harmfulExamples returns the commands of a page that skip a confirmation or replace a file, in blocks and in the text.
func harmfulExamples(page string) (found []string) {
	page = strings.ReplaceAll(page, "\\\n", "")
	outside := prose(page)
	for i, line := range strings.Split(page, "\n") {
		commands := inlineCommand.FindAllString(line, -1)
		if line != outside[i] {
			commands = []string{line}
		}
		for _, command := range commands {
			if skipsQuestion.MatchString(command) && !cannotAsk.MatchString(command) ||
				overwrites.MatchString(harmless.ReplaceAllString(command, "")) {
				found = append(found, command)
			}
		}
	}
	return found
}

// Readers paste examples into production.
func TestExamplesAskAndOverwriteNothing(t *testing.T) {
	for _, page := range append(namesIn(t, ".", "docs/*.md"), "README.md", "CHANGELOG.md") {
		assert.Empty(t, harmfulExamples(read(t, page)), `%s: use "answering" or "adding to", see doc.go`, page)
	}
}

func TestHarmfulExamples(t *testing.T) {
	for text, want := range map[string]int{
		"```\npgsqlms rejoin --yes":                         1,
		"Run `pgsqlms rejoin --yes`.":                       1,
		"```\ncat > /etc/a <<'END'":                         1,
		"```\ncat <<'END' >/etc/a":                          1,
		"Run `echo a > /etc/a`.":                            1,
		"```\n(set -C; echo a >/etc/a) 2>/dev/null":         0,
		"```\ncat >> /etc/a <<'END'":                        0,
		"`--yes` skips the question.":                       0,
		"```\nsystemd-run \\\n    pgsqlms switchover --yes": 0,
		"```\nansible.builtin.command: pgsqlms join --yes":  0,
	} {
		assert.Len(t, harmfulExamples(text), want, text)
	}
}
