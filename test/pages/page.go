package pages

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// step is one comment of a page, with the block that follows it.
type step struct {
	line   int    // in the page, for messages
	task   string // the heading that it stands under
	kind   string
	words  []string // what the kind is about: nodes, states, a fault
	text   string   // of "shows"
	script string   // of "on"
	code   int
	typed  string
	asks   bool // changes nothing, so it may be asked again
	// answers are typed on a terminal, in which the block then runs.
	answers []answer
	// together says that the block runs on all its nodes at the same time.
	together bool
	// back says that the step follows its task's paragraph "The way back".
	back bool
}

// answer is a line that is typed when its prompt has appeared.
type answer struct{ prompt, line string }

// kinds are the comments that the test knows.
var kinds = []string{"on", "until", "shows", "fault", "copy", "same"}

var comment = regexp.MustCompile(`^<!-- ([a-z]+)(?: (.*))? -->$`)

// parse finds the steps of a page, in their order.
func parse(page string) ([]step, error) {
	lines := strings.Split(page, "\n")
	var steps []step
	task, back := "", false
	for i, line := range prose(page) {
		line = strings.TrimLeft(line, " ") // in a list
		if name, ok := strings.CutPrefix(line, "## "); ok {
			task, back = name, false
		}
		back = back || strings.HasPrefix(line, "**The way back")
		if !strings.HasPrefix(line, "<!--") || strings.Contains(line, "Generated") {
			continue
		}
		m := comment.FindStringSubmatch(line)
		if m == nil || !slices.Contains(kinds, m[1]) {
			return nil, fmt.Errorf("line %d: %q, expected a comment that begins with one of %v", i+1, line, kinds)
		}
		s, err := parseStep(m[1], m[2], lines[i+1:])
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", i+1, err)
		}
		s.line, s.task, s.back = i+1, task, back
		steps = append(steps, s)
	}
	return steps, nil
}

// aroundSafetyCopy divides a task's steps at its paragraph "The way back".
func aroundSafetyCopy(steps []step) (forth, back []step) {
	for _, s := range steps {
		if s.back {
			back = append(back, s)
		} else {
			forth = append(forth, s)
		}
	}
	return forth, back
}

func parseStep(kind, rest string, after []string) (step, error) {
	s := step{kind: kind}
	switch kind {
	case "shows":
		s.text = rest
	case "until":
		for state := range strings.SplitSeq(rest, ";") {
			s.words = append(s.words, strings.TrimSpace(state))
		}
	case "on":
		return s.parseOn(rest, after)
	default:
		s.words = strings.Fields(rest)
	}
	return s, nil
}

func (s step) parseOn(rest string, after []string) (step, error) {
	nodes, more, _ := strings.Cut(rest, ", ")
	s.words = strings.Fields(nodes)
	if rest, ok := strings.CutPrefix(more, "together"); ok {
		s.together, more = true, strings.TrimPrefix(rest, ", ")
	}
	if list, ok := strings.CutPrefix(more, "answering "); ok {
		s.answers, more = parseAnswers(list)
	}
	if typed, ok := strings.CutPrefix(more, "typing "); ok {
		text, err := strconv.Unquote(`"` + typed + `"`)
		if err != nil {
			return s, fmt.Errorf("what is typed, %q: %w", typed, err)
		}
		s.typed, more = text, ""
	}
	if rest, ok := strings.CutPrefix(more, "asking"); ok {
		s.asks, more = true, strings.TrimPrefix(rest, ", ")
	}
	if code, ok := strings.CutPrefix(more, "exit "); ok {
		n, err := strconv.Atoi(code)
		if err != nil {
			return s, err
		}
		s.code, more = n, ""
	}
	s.script, more = asScript(block(after), more)
	switch {
	case more != "":
		return s, fmt.Errorf("%q, expected together, answering, typing, asking, exit or adding to", more)
	case len(s.words) == 0:
		return s, fmt.Errorf("no node is named")
	case s.script == "":
		return s, fmt.Errorf("no block follows")
	}
	return s, nil
}

// asScript turns a block that shows lines of a file into a script that adds them. Any other block and option stay as
// they are.
func asScript(text, option string) (script, rest string) {
	path, ok := strings.CutPrefix(option, "adding to ")
	if !ok || text == "" {
		return text, option
	}
	return "cat >>" + path + " <<'END'\n" + text + "END\n", ""
}

var firstAnswer = regexp.MustCompile(`^"([^"]+)" ([^,]+)(?:, |$)`)

// parseAnswers reads `"prompt" line, "prompt" line`, and returns what follows.
func parseAnswers(list string) (answers []answer, rest string) {
	for {
		m := firstAnswer.FindStringSubmatch(list)
		if m == nil {
			return answers, list
		}
		answers, list = append(answers, answer{m[1], m[2]}), list[len(m[0]):]
	}
}

// isFence reports whether a line begins or ends a block.
func isFence(line string) bool { return strings.HasPrefix(strings.TrimLeft(line, " "), "```") }

// prose returns the lines of a page, with an empty line in the place of each line inside a block.
func prose(page string) []string {
	lines, inside := strings.Split(page, "\n"), false
	for i, line := range lines {
		if isFence(line) {
			inside = !inside
		} else if inside {
			lines[i] = ""
		}
	}
	return lines
}

// block is the text of the block at the beginning of the lines, without the indentation that it has in a list.
func block(lines []string) string {
	at := slices.IndexFunc(lines, func(line string) bool { return line != "" })
	if at < 0 || !isFence(lines[at]) {
		return ""
	}
	indent, _, _ := strings.Cut(lines[at], "`")
	var b strings.Builder
	for _, line := range lines[at+1:] {
		if isFence(line) {
			break
		}
		b.WriteString(strings.TrimPrefix(line, indent) + "\n")
	}
	return b.String()
}

// blockUnder is the first block under a heading of any level; empty if there is none.
func blockUnder(page, heading string) string {
	lines := prose(page)
	at := slices.IndexFunc(lines, func(line string) bool {
		return strings.HasPrefix(line, "#") && strings.TrimLeft(line, "# ") == heading
	})
	for i := at + 1; at >= 0 && i < len(lines) && !strings.HasPrefix(lines[i], "#"); i++ {
		if isFence(lines[i]) {
			return block(strings.Split(page, "\n")[i:])
		}
	}
	return ""
}

// anchor is the name that a heading gets as the target of a link.
func anchor(heading string) string {
	var b strings.Builder
	for _, r := range strings.ToLower(heading) {
		switch {
		case r == ' ' || r == '-':
			b.WriteByte('-')
		case r == '_' || r >= 'a' && r <= 'z' || r >= '0' && r <= '9':
			b.WriteRune(r)
		}
	}
	return b.String()
}
