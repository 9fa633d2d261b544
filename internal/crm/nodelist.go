package crm

import (
	"os"
	"slices"
	"strconv"
	"strings"
)

// ListedNode is a node in the nodelist of corosync.conf.
type ListedNode struct {
	Name      string
	ID        int
	Addresses []string // of its links, in their order

	from, to int // where its block is in the text
}

// CopyWithNode returns where pgsqlms remove --replace keeps the corosync.conf at path as it was with the node.
func CopyWithNode(path, node string) string { return path + ".with-" + node }

// AwaitsReplacement reports whether that command has deleted the node from the file, and pcs has not added it again.
func AwaitsReplacement(path, node string) bool {
	if _, err := os.Stat(CopyWithNode(path, node)); err != nil {
		return false
	}
	text, err := os.ReadFile(path)
	_, listed := FindListedNode(string(text), node)
	return err == nil && !listed
}

// FindListedNode returns the node with this name in the text of a corosync.conf.
func FindListedNode(text, name string) (ListedNode, bool) {
	for _, node := range ListedNodes(text) {
		if node.Name == name {
			return node, true
		}
	}
	return ListedNode{}, false
}

// ListedNodes returns the nodes in the text of a corosync.conf. As for Corosync, a section opens and closes on lines of
// their own.
func ListedNodes(text string) (all []ListedNode) {
	var node *ListedNode
	var links []string
	offset := 0
	for line := range strings.Lines(text) {
		name, value, _ := strings.Cut(strings.Join(strings.Fields(line), ""), ":")
		switch {
		case name == "node{":
			node, links = &ListedNode{from: offset}, nil
		case node == nil:
		case name == "name":
			node.Name = value
		case name == "nodeid":
			node.ID, _ = strconv.Atoi(value) // zero is no ID
		case strings.HasPrefix(name, "ring") && strings.HasSuffix(name, "_addr"):
			links = append(links, name+"="+value)
		case name == "}":
			slices.Sort(links)
			for _, link := range links {
				_, address, _ := strings.Cut(link, "=")
				node.Addresses = append(node.Addresses, address)
			}
			node.to = offset + len(line)
			all, node = append(all, *node), nil
		}
		offset += len(line)
	}
	return all
}

// RemovedFrom returns the text in which ListedNodes has found the node, without that node.
func (n ListedNode) RemovedFrom(text string) string { return text[:n.from] + text[n.to:] }
