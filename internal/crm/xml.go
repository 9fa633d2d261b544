package crm

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/beevik/etree"

	"pgsqlms/internal/text/excerpt"
)

// rootOf parses a document and returns its root, which must have the given name.
func rootOf(text, name string) (*etree.Element, error) {
	doc := etree.NewDocument()
	if err := doc.ReadFromString(text); err != nil {
		return nil, fmt.Errorf("its XML cannot be read: %w", err)
	}
	root := doc.Root()
	if root == nil || root.Tag != name {
		found := "nothing"
		if root != nil {
			found = "<" + excerpt.Of(root.Tag) + ">"
		}
		return nil, fmt.Errorf("its XML begins with %s, expected <%s>", found, name)
	}
	return root, nil
}

func attr(e *etree.Element, name string) string { return e.SelectAttrValue(name, "") }

// number parses an integer, and returns zero for anything else.
func number(s string) int {
	n, err := strconv.ParseInt(s, 10, 32)
	if err != nil {
		return 0
	}
	return int(n)
}

// parseUnixTime parses a Unix time, and returns zero for anything else.
func parseUnixTime(s string) time.Time {
	n, err := strconv.ParseInt(s, 10, 64)
	if err != nil || n <= 0 || n > 1<<40 {
		return time.Time{}
	}
	return time.Unix(n, 0)
}

// timeLayouts are the formats in which Pacemaker's releases print a time: with a zone, or as ctime(3) does in the local
// zone.
var timeLayouts = []string{"2006-01-02 15:04:05Z07:00", "2006-01-02 15:04:05 Z07:00", time.ANSIC}

// parseTime parses a time, and returns zero if it cannot.
func parseTime(s string) time.Time {
	for _, layout := range timeLayouts {
		if t, err := time.ParseInLocation(layout, s, time.Local); err == nil {
			return t
		}
	}
	return time.Time{}
}

// unescapeAgain undoes the second round of XML escaping that releases such as 2.1.5 apply.
func unescapeAgain(s string) string { return entities.Replace(s) }

var entities = strings.NewReplacer("&quot;", `"`, "&apos;", "'", "&lt;", "<", "&gt;", ">", "&amp;", "&")

// addElement appends a child element to parent. attributes are pairs of name and value.
func addElement(parent *etree.Element, tag string, attributes ...string) *etree.Element {
	e := parent.CreateElement(tag)
	for n := 0; n < len(attributes); n += 2 {
		e.CreateAttr(attributes[n], attributes[n+1])
	}
	return e
}

// checkXPathSafe returns an error if a name contains a quotation mark, for which XPath has no escape.
func checkXPathSafe(names ...string) error {
	for _, name := range names {
		if strings.ContainsAny(name, `'"`) {
			return fmt.Errorf("the name %q has a quotation mark in it", name)
		}
	}
	return nil
}
