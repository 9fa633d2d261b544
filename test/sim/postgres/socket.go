package postgres

import "time"

const (
	firstRetransmission = 200 * time.Millisecond
	lastRetransmission  = 2 * time.Minute
	retransmitFor       = 15 * time.Minute // tcp_retries2
	userTimeout         = 3 * time.Second  // tcp_user_timeout in a primary_conninfo with a list of hosts
)

// socket is one end of a TCP connection. A message is a function that the process at the other end runs.
type socket struct {
	node   *node
	boot   int
	peer   *socket
	host   string // that the client has asked for
	client bool

	owner   *process
	onClose func() // run by the owner when the connection is lost

	outbox       []func()      // not yet taken by the peer's kernel
	patience     time.Duration // for which they are retransmitted
	unread       int           // messages that wait for the owner
	closed, lost bool          // by the owner; by the peer or the network
}

// connect returns the client's end of a new connection.
func connect(client, server *node, host string) *socket {
	c := &socket{node: client, boot: client.Boots(), host: host, client: true, patience: retransmitFor}
	c.peer = &socket{node: server, boot: server.Boots(), host: host, peer: c, patience: retransmitFor}
	if client.cluster.usesHostList() {
		c.patience = userTimeout
	}
	return c
}

func (s *socket) send(message func()) {
	if s.closed || s.lost {
		return
	}
	to := s.peer
	s.transmit(func() {
		if to.closed {
			to.node.World.Data.Send(to.node.Node, s.node.Node, s.lose) // a reset
			return
		}
		to.unread++
		to.owner.run(func() {
			if to.unread--; !to.closed {
				message()
			}
		})
	})
}

// close may be called on nil.
func (s *socket) close() {
	if s != nil && !s.closed {
		s.closed = true
		s.transmit(s.peer.lose)
	}
}

func (s *socket) lose() {
	if !s.lost && !s.closed {
		s.lost, s.outbox = true, nil
		s.owner.run(s.onClose)
	}
}

func (s *socket) transmit(packet func()) {
	if s.outbox = append(s.outbox, packet); len(s.outbox) == 1 {
		s.flush(0)
	}
}

// flush sends the outbox, or tries again after a pause that doubles. A machine that does not know the connection resets
// it: one that has been rebooted, or has taken over the virtual IP. A server that has lost the address sends nothing,
// and is not told.
func (s *socket) flush(waited time.Duration) {
	switch to := s.destination(); {
	case len(s.outbox) == 0:
	case to == s.peer.node && to.Boots() == s.peer.boot:
		for _, packet := range s.outbox {
			s.node.World.Data.Send(s.node.Node, to.Node, packet)
		}
		s.outbox = s.outbox[:0]
	case to != nil || waited >= s.patience:
		s.node.After(fsyncTime, s.lose)
	default:
		pause := min(waited+firstRetransmission, lastRetransmission)
		s.node.After(pause, func() { s.flush(waited + pause) })
	}
}

// destination returns the node at which this end's packets arrive, or nil.
func (s *socket) destination() *node {
	switch peer := s.peer.node; {
	case peer.Running() && peer.Boots() == s.peer.boot && s.node.World.Data.Leaks(s.node.Node, peer.Node):
		return peer // for longer than a real sender's window would allow
	case s.client:
		return s.node.reach(s.host)
	case s.peer.node.reach(s.host) == s.node:
		return s.peer.node
	}
	return nil
}
