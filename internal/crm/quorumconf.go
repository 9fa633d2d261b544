package crm

import (
	"fmt"
	"os"
	"strconv"
	"strings"
)

// CorosyncFile is Corosync's configuration, which every user may read.
const CorosyncFile = "/etc/corosync/corosync.conf"

// CorosyncKey is the secret that all nodes of a Corosync cluster share, and only root can read.
const CorosyncKey = "/etc/corosync/authkey"

// QuorumByFile derives the vote count from corosync.conf and Pacemaker's node list, for a user who may not query
// Corosync. It fails unless each node has exactly one vote: only Corosync knows whether a qdevice gives its vote.
func QuorumByFile(path string, s State) (Quorum, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return Quorum{}, fmt.Errorf("only root may ask Corosync, and %w", err)
	}
	nodes := 0
	for line := range strings.Lines(string(text)) {
		name, value, _ := strings.Cut(strings.Join(strings.Fields(line), ""), ":")
		switch {
		case name == "node{":
			nodes++
		case changesVotes(name, value, s.Members()):
			return Quorum{},
				fmt.Errorf("only root may ask Corosync, and its votes cannot be counted from outside: %s has %q", path,
					strings.TrimSpace(line))
		}
	}
	q := Quorum{Expected: max(nodes, s.Members())}
	q.Needed = q.Expected/2 + 1
	isOn := func(option string) bool { return optionIn(string(text), option) == "1" }
	switch { // as in votequorum_readconfig
	case isOn("auto_tie_breaker") && (q.Expected%2 == 0 || isOn("wait_for_all")):
		q.Flags = []string{FlagTieBreaker}
	case isOn("two_node") && q.Expected == 2:
		q.Flags, q.Needed = []string{FlagTwoNode}, 1
	}
	for _, n := range s.Nodes {
		if n.Online && !n.Remote {
			q.Total++
		}
	}
	return q, nil
}

// changesVotes reports whether a line of corosync.conf departs from one vote for each of the nodes.
func changesVotes(name, value string, nodes int) bool {
	switch name {
	case "device{":
		return true
	case "expected_votes":
		return value != strconv.Itoa(nodes)
	case "last_man_standing":
		return value != "0"
	case "quorum_votes", "votes":
		return value != "1"
	}
	return false
}

// LinkAddresses returns the addresses or host names of all nodes' links in corosync.conf; none if that cannot be read.
func LinkAddresses(path string) (found []string) {
	text, _ := os.ReadFile(path)
	for _, node := range ListedNodes(string(text)) {
		found = append(found, node.Addresses...)
	}
	return found
}

// HasQdevice reports whether corosync.conf configures a quorum device.
func HasQdevice(path string) (bool, error) {
	text, err := os.ReadFile(path)
	for line := range strings.Lines(string(text)) {
		if strings.Join(strings.Fields(line), "") == "device{" {
			return true, nil
		}
	}
	return false, err
}
