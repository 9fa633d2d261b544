package settings

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"pgsqlms/internal/text/pattern"
)

// Every role can read the notes, so they have no value that PostgreSQL shows only to pg_read_all_settings.
var (
	// hiddenKind matches the settings with GUC_SUPERUSER_ONLY and their like. A library may give any setting that flag.
	hiddenKind = pattern.New(`^ssl_|\.|(libraries|path|dir|directory|directories|file|filename|provider|conninfo)$`)

	valueDigest = pattern.New(`^sha256:[0-9a-f]{16}$`)
	directories = pattern.New(`(^|[\s"'(])/[^\s"']*/`)
)

func isHidden(name string) bool { return name != Access && hiddenKind.MatchString(name) }

func digest(text string) string { return fmt.Sprintf("%.8x", sha256.Sum256([]byte(text))) }

// withDigests returns a copy of the list with a digest in place of each hidden value. A digest stays as it is.
func (l List) withDigests() List {
	noted := l.With(nil)
	for name, value := range l {
		if isHidden(name) && !valueDigest.MatchString(value) {
			noted[name] = "sha256:" + digest(name+"="+value)
		}
	}
	return noted
}

// reference stands for a hidden value, or an element of one, in the reason for a refusal.
type reference struct{ value, mark string }

// references returns those to the list's values, the longest first.
func (l List) references() (all []reference) {
	for _, name := range slices.DeleteFunc(Names(l), func(name string) bool { return !isHidden(name) }) {
		for n, element := range strings.Split(l[name], ",") {
			if element = strings.Trim(element, `" `); element != "" {
				all = append(all, reference{element, fmt.Sprintf("<%s#%d>", name, n+1)})
			}
		}
	}
	slices.SortStableFunc(all, func(a, b reference) int { return cmp.Compare(len(b.value), len(a.value)) })
	return all
}

// notedReason returns a reason without the list's hidden values, and without directories such as the data directory.
func (l List) notedReason(why string) string {
	var pairs []string
	for _, r := range l.references() {
		pairs = append(pairs, r.value, r.mark)
	}
	return directories.ReplaceAllString(strings.NewReplacer(pairs...).Replace(why), "$1")
}

// readableReason puts the list's values back into a result of notedReason.
func (l List) readableReason(noted string) string {
	for _, r := range l.references() {
		noted = strings.ReplaceAll(noted, r.mark, r.value)
	}
	return noted
}
