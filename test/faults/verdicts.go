package faults

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"pgsqlms/internal/commands/shared/writer"
	"pgsqlms/test/lab"
)

const (
	// silence is for how long nobody has written when status must know of it.
	silence = 10 * time.Second
	// resuming is how long the writer may take to find a primary that status has found first.
	resuming = 2 * time.Second
	// askEvery is the pause between two calls of status, which cost the nodes some processes.
	askEvery = 3 * time.Second
)

// Verdict is what one call of pgsqlms status has said.
type Verdict struct {
	Node        string
	From, Until time.Time
	Title       string // the first line
	Code        int
}

func (v Verdict) allIsWell() bool { return strings.HasSuffix(v.Title, ": all is well") }

// Loss is something of the user's that a trouble has cost.
type Loss struct {
	What       string
	Documented bool    // the manual names it as a limit
	Traceless  bool    // nothing is left by which status could know of it
	Verdict    Verdict // while it lasted, unless it is traceless
}

// verdict asks for the text, which is what a person reads.
func (p *Play) verdict(ctx context.Context, node string) (Verdict, error) {
	ctx, cancel := context.WithTimeout(ctx, 20*time.Second)
	defer cancel()
	v := Verdict{Node: node, From: time.Now()}
	result, err := p.Lab.Exec(ctx, node, lab.ExecOptions{}, "pgsqlms", "status")
	v.Until, v.Code = time.Now(), result.Code
	v.Title, _, _ = strings.Cut(result.Stdout, "\n")
	if err == nil && v.Title == "" {
		err = fmt.Errorf("pgsqlms status on %s has printed nothing: %s", node, result.Stderr)
	}
	return v, err
}

// watchStatus asks the nodes in turn while nobody writes at the virtual IP.
func (p *Play) watchStatus(ctx context.Context) {
	for turn := 0; lab.Pause(ctx, askEvery) == nil; turn++ {
		ack, _ := p.clients.vip.Newest()
		if time.Since(p.clients.config.Epoch)-ack.Answered < silence || p.clientsHeld.Load() {
			continue
		}
		nodes := p.nodes()
		if v, err := p.verdict(ctx, nodes[turn%len(nodes)]); err == nil { // else the node is down
			p.verdicts = append(p.verdicts, v)
			p.note("status on %s: %s", v.Node, v.Title)
		}
	}
}

// awaitComplaint returns the primary's first verdict that not all is well, or its last one. Some findings come from a
// test that the agents make once a minute.
func (p *Play) awaitComplaint(ctx context.Context) (v Verdict, err error) {
	primary, err := p.Lab.Primary(ctx)
	if err != nil {
		return v, err
	}
	err = lab.Await(ctx, guaranteedTime+silence, askEvery, func(ctx context.Context) error {
		now, err := p.verdict(ctx, primary)
		if err != nil {
			return err
		}
		if v = now; v.allIsWell() {
			return errors.New("all is well")
		}
		return nil
	})
	if v.Title != "" { // I13 judges it
		return v, nil
	}
	return v, err
}

// troublesCostNothing is I12.
func troublesCostNothing(e Evidence, _ Allowance, f *Finding) {
	losses := slices.CompactFunc(slices.Clone(e.Losses), func(a, b Loss) bool { return a.What == b.What })
	f.Figure = fmt.Sprintf("%d losses", len(losses))
	for _, loss := range losses {
		if loss.Documented {
			f.remark("%s", loss.What)
		} else {
			f.breach("%s", loss.What)
		}
	}
}

// statusTells is I13. Another title with exit code 0 tells a person, and no script.
func statusTells(e Evidence, _ Allowance, f *Finding) {
	judged := 0
	judge := func(verdicts []Verdict, while string) {
		judged += len(verdicts)
		if i := slices.IndexFunc(verdicts, Verdict.allIsWell); i >= 0 {
			f.breach("status on %s said %q while %s", verdicts[i].Node, verdicts[i].Title, while)
		} else if i := slices.IndexFunc(verdicts, func(v Verdict) bool { return v.Code == 0 }); i >= 0 {
			f.remark("status on %s ended with 0 and said %q while %s", verdicts[i].Node, verdicts[i].Title, while)
		}
	}
	judge(slices.DeleteFunc(slices.Clone(e.Verdicts), func(v Verdict) bool {
		return wroteBetween(e.VIP, v.From.Add(-silence), v.Until.Add(resuming))
	}), fmt.Sprintf("nobody had written for %s", silence))
	for _, loss := range e.Losses {
		if !loss.Traceless {
			judge([]Verdict{loss.Verdict}, loss.What)
		}
	}
	f.Figure = fmt.Sprintf("%d verdicts", judged)
}

func wroteBetween(h writer.History, from, until time.Time) bool {
	return slices.ContainsFunc(h.Attempts, func(a writer.Attempt) bool {
		return a.Kind == writer.Acknowledged && a.Answered > h.At(from) && a.Answered < h.At(until)
	})
}
