package lab

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"
)

// plan is what is written to the lab's directory before anything is made. All
// other names follow from the lab's name, so that Down finds everything of a
// lab that came up only half.
type plan struct {
	Config Config
	Tree   string
	// ClientTree is that of the client and the BMCs, beside hosts that boot systemd.
	ClientTree string
	GuestTree  string
	Cgroup     string
	Facts      treeFacts
	// InitParams are the parameters of the resource that init has made, once it has.
	InitParams map[string]string
	// Made tells this lab from an earlier or later one of its name.
	Made time.Time
}

func (p plan) nodes() []Node {
	if p.systemd() {
		return hostsOf(p.Config.Nodes)
	}
	if p.Config.StandbyOf != "" {
		return secondSiteNodes(p.Config.Nodes)
	}
	return nodesOf(p.Config.Nodes)
}

func (p plan) systemd() bool { return p.Config.Systemd != "" }

func (p plan) vip() string {
	if p.systemd() {
		return hostVIP
	}
	return p.Config.vip()
}

// machines are all that have power: the nodes, and what the lab has beside them.
func (p plan) machines() []Node {
	machines := p.nodes()
	if p.systemd() {
		for _, n := range p.nodes() {
			machines = append(machines, bmcOf(n))
		}
		return append(machines, hostClient)
	}
	if p.Config.OtherSite {
		machines = append(machines, otherSite)
	}
	if proxy, has := p.Config.proxy(); has {
		machines = append(machines, proxy)
	}
	return machines
}

// services are what a machine starts when it is powered, see servicesMain.
func (p plan) services(n Node) string {
	if n == otherSite || n.Name == Proxy {
		return ""
	}
	return systemOf(p.Config.Agent).services()
}

func planFile(labDir string) string { return filepath.Join(labDir, "lab.json") }

func (p plan) write(labDir string) error {
	b, err := json.MarshalIndent(p, "", "  ")
	if err != nil {
		return err
	}
	return writeFileAtomic(planFile(labDir), b)
}

func readPlan(labDir string) (plan, error) {
	var p plan
	b, err := os.ReadFile(planFile(labDir))
	if errors.Is(err, fs.ErrNotExist) {
		return p, fmt.Errorf("no lab is up here: %s does not exist (lab up makes one)", labDir)
	}
	if err != nil {
		return p, err
	}
	if err := json.Unmarshal(b, &p); err != nil {
		return p, fmt.Errorf("%s: %w", planFile(labDir), err)
	}
	return p, nil
}

func writeFileAtomic(path string, b []byte) error {
	tmp := path + ".new"
	if err := os.WriteFile(tmp, b, 0o644); err != nil {
		return err
	}
	return os.Rename(tmp, path)
}
