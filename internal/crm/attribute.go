package crm

import "strings"

// parseAttribute returns the values of one attribute by node, from the output of attrd_updater -Q. Its lines have the
// form
//
//	name="lsn_location-pgsqld" host="n1" value="1#50331648"
//
// A deleted attribute has an empty value, and is left out.
func parseAttribute(output, name string) map[string]string {
	values := map[string]string{}
	for line := range strings.SplitSeq(output, "\n") {
		fields, ok := parseFields(line)
		if ok && fields["name"] == name && fields["host"] != "" && fields["value"] != "" {
			values[fields["host"]] = fields["value"]
		}
	}
	return values
}

// parseFields parses label="text" pairs. Since Pacemaker 2.1.8 a quotation mark in the text is escaped with a
// backslash; earlier releases escape nothing.
func parseFields(line string) (map[string]string, bool) {
	fields := map[string]string{}
	rest := strings.TrimSpace(line)
	for rest != "" {
		label, after, ok := strings.Cut(rest, `="`)
		if !ok {
			return nil, false
		}
		text, tail, ok := quotedText(after)
		if !ok {
			return nil, false
		}
		fields[label] = text
		rest = strings.TrimLeft(tail, " ")
	}
	return fields, len(fields) > 0
}

func quotedText(s string) (text, rest string, ok bool) {
	var b strings.Builder
	for i := 0; i < len(s); i++ {
		switch {
		case s[i] == '\\' && i+1 < len(s):
			i++
			b.WriteByte(s[i])
		case s[i] == '"':
			return b.String(), s[i+1:], true
		default:
			b.WriteByte(s[i])
		}
	}
	return "", "", false
}

// DivergedAttribute returns the name of the private node attribute that says where a node's WAL diverged from the
// cluster's, and how much WAL only that node has.
func DivergedAttribute(resource string) string { return "diverged-" + resource }

// AloneAttribute returns the name of the private node attribute that says that a diverged node ran without a standby.
func AloneAttribute(resource string) string { return "alone-" + resource }
