package main

import (
	"context"
	"encoding/xml"
	"errors"
	"slices"

	"pgsqlms/internal/commands/shared/writer"
	"pgsqlms/test/lab"
	"pgsqlms/test/pages"
	"pgsqlms/test/scenario"
)

// sourceTree has the pages and the built package.
const sourceTree = "."

// hosts is what the manual's text has made of hosts that boot systemd.
type hosts struct {
	reader *pages.Reader
	login  writer.Config
	ipmi   bool
}

// hasPackage returns an error if hosts are to be measured, and their package is not built.
func (o options) hasPackage() error {
	if len(o.clustersOf(onHosts)) == 0 {
		return nil
	}
	_, err := pages.Package(sourceTree)
	return err
}

// hostsTurn measures power losses in the quick start's cluster. Its hosts run the lab's default release, as in the
// pages' tests.
func (s *series) hostsTurn(ctx context.Context, turn int, tasks []task) []error {
	file, err := pages.Package(sourceTree)
	if err != nil {
		return []error{err}
	}
	return s.onClusters(ctx, turn, func(agent) lab.Config {
		return lab.Config{Name: s.options.name, Systemd: lab.HostsInstalled, Files: []string{file}}
	}, tasks)
}

// quickStart types the quick start, with the measured file in place of the package's binary.
func (c *cluster) quickStart(ctx context.Context, virtual bool, loadMB int) error {
	r := pages.OnHosts(ctx, c.Lab, sourceTree, c.say)
	if err := errors.Join(r.InstallPackage(), c.InstallAgent(c.agent.Path)); err != nil {
		return err
	}
	setUp := r.QuickStart
	if virtual {
		setUp = r.QuickStartForVirtualMachines
	}
	if err := setUp(); err != nil {
		return err
	}
	if c.agent.Settings == production {
		if err := r.Install(backRestPackage); err != nil {
			return err
		}
	}
	if c.agent.underLoad() {
		if err := r.Configure(c.agent.confUnderLoad(loadMB)); err != nil {
			return err
		}
	}
	login, loginErr := r.AdmitClient()
	corosync, err := corosyncOf(ctx, c.Lab)
	c.hosts, c.corosync = hosts{reader: r, login: login}, &corosync
	return errors.Join(loginErr, err, c.NoteParams(ctx))
}

// withIPMI gives a scenario IPMI as the first fencing level. A dead BMC is played in its worst case: a monitor of its
// device falls into the failover. At the manual's interval that would be rare, so the device is monitored every 3 s.
func (h *hosts) withIPMI(s scenario.Scenario, dead bool) scenario.Scenario {
	s.Prepare = func(context.Context, *scenario.Play) error {
		if h.ipmi {
			return nil
		}
		h.ipmi = true
		return h.reader.AddIPMI()
	}
	if dead {
		s.Prepare = scenario.Then(s.Prepare, monitorDeviceOften)
		s.TidyUp = func(context.Context, *scenario.Play) error { return h.reader.AfterPowerLoss() }
	}
	return s
}

func monitorDeviceOften(ctx context.Context, p *scenario.Play) error {
	text, err := p.Lab.Run(ctx, p.Primary, "cibadmin", "--query", "--xpath",
		"//primitive[@id='fence-"+p.Primary+"']//op[@name='monitor']")
	if err != nil {
		return err
	}
	var op struct {
		ID string `xml:"id,attr"`
	}
	if err := xml.Unmarshal([]byte(text), &op); err != nil {
		return err
	}
	_, err = p.Lab.Run(ctx, p.Primary, "cibadmin", "--modify", "--xml-text", `<op id="`+op.ID+`" interval="3s"/>`)
	return err
}

// counterpart returns the fault of another system that one of this agent's is compared with. Patroni does not fence.
func counterpart(what, system string) string {
	if system == lab.AgentPatroni && slices.Contains(onHosts, what) {
		return whatKillNode
	}
	return what
}
