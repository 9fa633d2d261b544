package crm

import (
	"slices"
	"strings"

	"github.com/beevik/etree"
)

// Export returns the CIB as XML, without comments and text. Each attribute has the value that show returns for it. The
// value of an nvpair is passed with the pair's name, and with whether it is an agent's parameter. A CIB that was not
// read gives "".
func (c CIB) Export(show func(name, value string, parameter bool) string) string {
	if c.root == nil {
		return ""
	}
	doc := etree.NewDocumentWithRoot(c.root.Copy())
	export(doc.Root(), show)
	doc.Indent(2)
	text, _ := doc.WriteToString() // writing to memory cannot fail
	return text
}

func export(e *etree.Element, show func(name, value string, parameter bool) string) {
	pair := attr(e, "name")
	for n, a := range e.Attr {
		parameter := a.Key == "value" && isParameter(e)
		if a.Key == "value" && pair != "" {
			a.Key = pair
		}
		e.Attr[n].Value = show(a.Key, a.Value, parameter)
	}
	for _, child := range slices.Clone(e.Child) {
		if element, is := child.(*etree.Element); is {
			export(element, show)
		} else {
			e.RemoveChild(child)
		}
	}
}

// isParameter reports whether an element's value is for the agent of a resource, a fence device or an alert.
func isParameter(e *etree.Element) bool {
	path := e.GetPath()
	return e.Tag == "recipient" || strings.HasSuffix(path, "/instance_attributes/nvpair") &&
		!strings.Contains(path, "/nodes/") && !strings.Contains(path, "/status/")
}
