package sim

import (
	"time"

	"pgsqlms/metadata"
	"pgsqlms/test/sim/machine"
)

// This file has the loss of the agent's state file.

// StateLost deletes the target's state file. While the fault lasts, it also deletes those of all nodes now and then.
const StateLost Kind = "lost state file"

// stateLossShare is the share of the seeds that lose state files.
const stateLossShare = 0.2

// eventfulFor is the time after another fault in which the monitors have something to remember.
const eventfulFor = 15 * time.Second

// withStateLosses returns the plan with state files that are lost from the beginning to the end.
func (p Plan) withStateLosses() Plan {
	choice := machine.NewRand(p.Seed, "state losses").Uint64()
	p.Faults = append([]Fault{{Kind: StateLost, Target: Standby, For: Forever, Choice: choice}}, p.Faults...)
	return p
}

// stateLosses decides when a state file is lost.
type stateLosses struct {
	random *machine.Rand
	chance float64 // for each action that matters
}

func loseState(i *injection) func() {
	i.loseStateOf(i.node)
	if i.fault.For == 0 {
		return nil
	}
	i.stateLosses = &stateLosses{i.random, machine.Pick(i.random, 0.03, 0.1, 0.3)}
	return func() { i.stateLosses = nil }
}

// callsPerAction is about the number of calls that a notification or a promotion makes.
const callsPerAction = 30

// loseStateAt may delete the state file at a call of the agent, or just after the end of an action. A monitor of a calm
// cluster leaves little that the next one could not find out, so its file is seldom lost.
func (c *cluster) loseStateAt(call machine.Call) {
	losses := c.stateLosses
	if losses == nil {
		return
	}
	chance := losses.chance
	if call.Process.Name == metadata.Monitor && c.world.Elapsed() > c.lastFault+eventfulFor {
		chance /= 10
	}
	if call.Name != "exit" { // by then the action has written the file
		chance /= callsPerAction
	}
	if losses.random.Chance(chance) {
		c.loseStateOf(c.of(call.Process.Node))
	}
}

func (n *node) hasLostStateSince(t time.Duration) bool { return n.stateLostAt > max(t, 0) }

func (c *cluster) loseStateOf(n *node) {
	if n.host.LoseStateFile() {
		n.Notef("the state file is lost")
		n.stateLostAt = c.world.Elapsed()
		// The file had the counts of monitors for which the node has trusted a score, and waited for the last primary.
		// Both waits begin again, so an election's time counts from the last loss.
		c.progress.election = stopwatch{}
		if !c.anyWritable() {
			c.comeback.withoutWrites = stopwatch{}
		}
		if len(c.nodes) == 2 { // of more nodes, a majority has the record: see syncrep.Changer.RecordForElection
			n.forgot, n.following = true, stopwatch{}
		}
	}
}
