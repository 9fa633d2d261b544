package cli

import (
	"bytes"
	"encoding/json/jsontext"
	"slices"
	"strings"

	"pgsqlms/internal/text/pattern"
	"pgsqlms/internal/text/shell"
)

// Remedies puts --resource into the commands that the output advises, so that no message has to know whether the
// cluster has several resources. The zero value changes nothing.
type Remedies struct {
	Resource string
	Commands []string    // those that take the flag, as in "config set"
	Needed   func() bool // whether the cluster has another resource
}

const toDoLabel = "to do: "

var (
	// mention finds the program's name, and also quoted text, which is the user's and stays as it is.
	mention = pattern.New(`(?:^|[ =$(])(?:'[^']*'|"(?:[^"\\]|\\.)*")|pgsqlms `)
	// clauseBegins matches the text before a command that is advised, and not just spoken of. A comment may be part of
	// a file.
	clauseBegins = pattern.New(`^ *$|^ *[^# ].*([:;]|\b(run|then)) $`)
	// afterCommand matches what may follow a command's name. A colon does not: it ends the prefix of an error.
	afterCommand = pattern.New(`^($|[ ,;)\n])`)
	// remedyFields are the fields of JSON documents that hold advice. All others keep their values.
	remedyFields = []string{"to_do", "next", "go_on"}
)

// InText completes the commands after "to do:", and those that begin a line or a clause.
func (r Remedies) InText(text string) string {
	if r.Needed == nil {
		return text
	}
	var b strings.Builder
	for line := range strings.Lines(text) {
		b.WriteString(r.inLine(line))
	}
	return b.String()
}

func (r Remedies) inLine(line string) string {
	for _, at := range slices.Backward(mention.FindAllStringIndex(line)) {
		before, rest := line[:at[0]], line[at[1]:]
		advised := strings.Contains(before, toDoLabel) || clauseBegins.MatchString(before)
		if name := r.commandAt(rest); line[at[0]] == 'p' && advised && name != "" && r.Needed() {
			line = line[:at[1]] + name + " --resource " + shell.Word(r.Resource) + rest[len(name):]
		}
	}
	return line
}

// commandAt returns the command with which text begins; empty if there is none, or if it needs no --resource.
func (r Remedies) commandAt(text string) string {
	for _, name := range r.Commands {
		rest, found := strings.CutPrefix(text, name)
		if found && afterCommand.MatchString(rest) && !strings.HasPrefix(rest, " --resource") &&
			!strings.HasPrefix(rest, " --help") {
			return name
		}
	}
	return ""
}

// InJSON completes the commands in the remedyFields of a document, which keeps its layout.
func (r Remedies) InJSON(document []byte) []byte {
	if r.Needed == nil {
		return document
	}
	var out []byte
	d, copied := jsontext.NewDecoder(bytes.NewReader(document)), 0
	for {
		token, err := d.ReadToken()
		if err != nil {
			return append(out, document[copied:]...)
		}
		if token.Kind() != '"' {
			continue
		}
		text, end := token.String(), int(d.InputOffset())
		if !slices.ContainsFunc(slices.Collect(d.StackPointer().Tokens()), isRemedyField) {
			continue
		}
		was, _ := jsontext.AppendQuote(nil, text) // it is valid UTF-8
		now, _ := jsontext.AppendQuote(nil, r.inLine(toDoLabel + text)[len(toDoLabel):])
		if before, found := bytes.CutSuffix(document[copied:end], was); found {
			out, copied = append(append(out, before...), now...), end
		}
	}
}

func isRemedyField(name string) bool { return slices.Contains(remedyFields, name) }
