package faults

import (
	"context"
	"fmt"
	"net"
	"sync/atomic"
	"time"

	"pgsqlms/internal/commands/shared/writer"
	"pgsqlms/test/lab"
	"pgsqlms/test/scenario"
)

const (
	table  = "pgsqlms_writes"
	pgPort = 5432

	// DefaultEvery is the time between two rows at the virtual IP.
	DefaultEvery = 5 * time.Millisecond
)

// Load is how hard the clients write.
type Load struct {
	Writers int           // besides the one at the virtual IP and those pinned to the nodes
	Every   time.Duration // between two rows of each
	Payload int           // bytes a row
}

// light is the load of a scenario that says nothing about it.
var light = Load{}

// peak is what this kind of machine can take: some hundred rows a second from eight sessions.
var peak = Load{Writers: 5, Every: time.Millisecond, Payload: 2000}

// clients are the writers of one play, all with the same clock and ids.
type clients struct {
	config  writer.Config // of the one at the virtual IP
	firstID int64         // no id of this play is lower or equal
	vip     *writer.Writer
	others  []*writer.Writer
}

// startClients begins to write: one writer at the virtual IP; to each node's own address two, one from the client's
// machine, and one from within the node, whose session a cut cable does not reach and who waits a minute for an answer;
// and the load.
func startClients(l *lab.Lab, load Load, every time.Duration) (*clients, error) {
	// Ids count up from the clock's microseconds: far more than there are rows, so plays never share one.
	epoch := time.Now()
	c := &clients{firstID: epoch.UnixMicro()}
	c.config = writer.Config{
		Name: "vip", Address: net.JoinHostPort("vip", fmt.Sprint(pgPort)), Dial: l.Dialer(lab.Client),
		NodeSQL: scenario.NodeSQL, Table: table, IDs: writer.IDsAfter(c.firstID), Epoch: epoch, Every: every,
		Retry: 2 * every,
	}
	configs := []writer.Config{}
	for _, n := range l.Nodes() {
		pinned := c.config
		pinned.Name, pinned.Address = n.Name, net.JoinHostPort(n.Addr, fmt.Sprint(pgPort))
		pinned.Pinned, pinned.Quiet = true, true
		pinned.Every, pinned.Retry = 4*every, 10*every
		inside := pinned
		inside.Name, inside.Dial, inside.StatementTimeout = n.Name+"-inside", l.Dialer(n.Name), time.Minute
		configs = append(configs, pinned, inside)
	}
	if l.Config().HostList {
		c.config.Dial = inTurn(l)
	}
	for i := range load.Writers {
		config := c.config
		config.Name, config.Every, config.Payload = fmt.Sprintf("load%d", i+1), load.Every*every/DefaultEvery,
			load.Payload
		configs = append(configs, config)
	}
	var err error
	if c.vip, err = writer.Start(c.config); err != nil {
		return nil, err
	}
	for _, config := range configs {
		w, err := writer.Start(config)
		if err != nil {
			c.stop()
			return nil, err
		}
		c.others = append(c.others, w)
	}
	return c, nil
}

// inTurn is for a cluster without a virtual IP: each connection goes to the next node, and a writer leaves one that
// refuses its rows.
func inTurn(l *lab.Lab) writer.Dial {
	var turn atomic.Uint64
	dial, nodes := l.Dialer(lab.Client), l.Nodes()
	return func(ctx context.Context, network, _ string) (net.Conn, error) {
		node := nodes[turn.Add(1)%uint64(len(nodes))]
		return dial(ctx, network, net.JoinHostPort(node.Addr, fmt.Sprint(pgPort)))
	}
}

// stored reads back from a node what was written.
func (c *clients) stored(ctx context.Context, l *lab.Lab, node string) (map[int64]struct{}, error) {
	config := c.config
	config.Address, config.Dial = net.JoinHostPort(node, fmt.Sprint(pgPort)), l.Dialer(lab.Client)
	return writer.Stored(ctx, config, c.firstID)
}

// stop ends all writing. The history of all includes the virtual IP's.
func (c *clients) stop() (vip, all writer.History) {
	vip = c.vip.Stop()
	histories := []writer.History{vip}
	for _, w := range c.others {
		histories = append(histories, w.Stop())
	}
	return vip, writer.Merge(histories...)
}
