package pages

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"pgsqlms/test/lab"
)

// Bounds, several times what things take on a quiet machine.
const (
	stateBound    = 3 * time.Minute
	askBound      = time.Minute
	terminalBound = 15 * time.Minute // the installation of the packages is the longest
	lookEvery     = time.Second      // a look starts a dozen programs, which take CPU time from the nodes

	// A node that is back before its fencing was reported takes itself for fenced, and leaves. Real ones take longer.
	reboot = 12 * time.Second
)

// password is what the pages' reader chooses.
const password = "secret"

// Reader does what pages tell, in a lab.
type Reader struct {
	*lab.Lab
	ctx  context.Context
	root string // of the source tree
	log  func(string)
	here *strings.Replacer // this lab's names for those of the pages
	said string            // the output of the last block
	last step              // that block

	faults map[string]func(context.Context, string) error // those of one page alone
}

// follow does the steps under those headings of a page that about accepts.
func (r *Reader) follow(page string, about func(task string) bool) error {
	steps, err := r.steps(page, about)
	if err == nil {
		_, err = r.doAll(page, steps)
	}
	return err
}

func (r *Reader) steps(page string, about func(task string) bool) ([]step, error) {
	text, err := r.page(page)
	if err != nil {
		return nil, err
	}
	steps, err := parse(text)
	if err != nil {
		return nil, fmt.Errorf("docs/%s: %w", page, err)
	}
	return slices.DeleteFunc(steps, func(s step) bool { return !about(s.task) }), nil
}

// doAll does steps of a page. It logs and returns their output.
func (r *Reader) doAll(page string, steps []step) (string, error) {
	if len(steps) == 0 {
		return "", fmt.Errorf("docs/%s has no such task with steps", page)
	}
	var all strings.Builder
	for _, s := range steps {
		start, before := time.Now(), r.said
		if err := r.do(s); err != nil {
			return "", fmt.Errorf("docs/%s:%d\n%s%w", page, s.line, s.script, err)
		}
		if s.kind != "shows" {
			r.log(fmt.Sprintf("%s:%d %s %s: %.1f s", page, s.line, s.kind, strings.Join(s.words, " "),
				time.Since(start).Seconds()))
		}
		if r.said != before && r.said != "" {
			r.log(r.said)
			all.WriteString(r.said)
		}
	}
	return all.String(), nil
}

func (r *Reader) page(name string) (string, error) {
	text, err := os.ReadFile(filepath.Join(r.root, "docs", name))
	return string(text), err
}

func (r *Reader) do(s step) error {
	switch s.kind {
	case "on":
		return r.run(s)
	case "shows":
		return r.shows(s.text)
	case "until":
		return r.await(s.words)
	case "fault":
		return r.fault(s.words[0], s.words[1])
	case "same":
		text, err := r.page(s.words[1])
		if err != nil {
			return err
		}
		return r.run(step{words: s.words[:1], script: blockUnder(text, strings.Join(s.words[2:], " "))})
	default:
		return r.copy(s.words[0], s.words[1], s.words[2:])
	}
}

// shows wants a text in the last block's output. A question is asked again for that, too: HAProxy takes every server
// for good until its first check.
func (r *Reader) shows(text string) error {
	for end := time.Now().Add(askBound); !strings.Contains(r.said, text); {
		if !r.last.asks || time.Now().After(end) {
			return fmt.Errorf("expected %q in\n%s", text, r.said)
		}
		r.log(fmt.Sprintf("asking again: expected %q in\n%s", text, r.said))
		if err := errors.Join(lab.Pause(r.ctx, lookEvery), r.run(r.last)); err != nil {
			return err
		}
	}
	return nil
}

// run runs a block. A question is asked again for a while: on a busy machine Pacemaker's tools may take longer than it
// waits.
func (r *Reader) run(s step) error {
	r.said, r.last = "", s
	if s.together {
		return r.runTogether(s)
	}
	for _, node := range s.words {
		said, err := r.block(node, s)
		for end := time.Now().Add(askBound); s.asks && err != nil && time.Now().Before(end) &&
			lab.Pause(r.ctx, lookEvery) == nil; {
			r.log("asking again: " + err.Error())
			said, err = r.block(node, s)
		}
		if err != nil {
			return err
		}
		r.said += said
	}
	return nil
}

func (r *Reader) runTogether(s step) error {
	said, errs := make([]string, len(s.words)), make([]error, len(s.words))
	var all sync.WaitGroup
	for i, node := range s.words {
		all.Go(func() { said[i], errs[i] = r.block(node, s) })
	}
	all.Wait()
	r.said = strings.Join(said, "")
	return errors.Join(errs...)
}

func (r *Reader) block(node string, s step) (string, error) {
	o := lab.ExecOptions{Dir: "/root", Stdin: strings.NewReader(s.typed), Env: []string{"HOME=/root", "COLUMNS=120"}}
	res, err := r.enter(node, o, s.answers, "/bin/sh", "-ec", r.here.Replace(s.script))
	if err == nil && res.Code != s.code {
		err = fmt.Errorf("on %s: exit code %d, expected %d:\n%s%s", node, res.Code, s.code, res.Stdout, res.Stderr)
	}
	return res.Stdout + res.Stderr, err
}

// enter runs a command, on a terminal if it has prompts to be answered. A prompt that nobody answers waits until the
// bound.
func (r *Reader) enter(node string, o lab.ExecOptions, answers []answer, argv ...string) (lab.Result, error) {
	if len(answers) == 0 {
		return r.Exec(r.ctx, node, o, argv...)
	}
	var typed []lab.Answer
	for _, a := range answers {
		typed = append(typed, lab.Answer{Prompt: a.prompt, Line: a.line})
	}
	ctx, cancel := context.WithTimeout(r.ctx, terminalBound)
	defer cancel()
	return r.Converse(ctx, node, o, typed, argv...)
}

func (r *Reader) copy(from, path string, to []string) error {
	text, err := r.ReadFile(from, path)
	for _, node := range to {
		if err == nil {
			err = r.WriteFile(node, path, text, 0o400, "")
		}
	}
	return err
}

// fault lets something befall a node. "busy" is none, but what a lab needs: each node takes the whole machine's load
// for its own, and would do one thing after the other. Nor is "home": it gives the node the primary's role, for a
// second fault.
func (r *Reader) fault(what, node string) error {
	faults := map[string]func(context.Context, string) error{"cut": r.cut, "heal": r.Heal, "busy": r.standsLoad,
		"home": r.takesRole, "lose": r.KillNode,
		"pull": r.PullCord, "plug": r.PlugCord, "freeze": r.Freeze}
	maps.Copy(faults, r.faults)
	do, ok := faults[what]
	if !ok {
		return fmt.Errorf("no fault %q", what)
	}
	return do(r.ctx, node)
}

// cut cuts the primary's node off, and has it write WAL that nobody gets: in a cluster without clients there may be
// none.
func (r *Reader) cut(ctx context.Context, node string) error {
	if err := r.Cut(ctx, node); err != nil {
		return err
	}
	_, err := r.SQL(ctx, node, "checkpoint")
	return err
}

func (r *Reader) standsLoad(ctx context.Context, node string) error {
	_, err := r.Run(ctx, node, "crm_attribute", "--name", "load-threshold", "--update", "10000%")
	return err
}

func (r *Reader) takesRole(ctx context.Context, node string) error {
	_, err := r.Run(ctx, node, "pgsqlms", "switchover", node, "--yes")
	return err
}

// await waits until all states hold at one look.
func (r *Reader) await(states []string) error {
	return lab.Await(r.ctx, stateBound, lookEvery, func(ctx context.Context) error { return r.hold(ctx, states) })
}

func (r *Reader) hold(ctx context.Context, states []string) error {
	status, err := r.Status(ctx)
	if err != nil {
		return err
	}
	for _, state := range states {
		f := strings.Fields(state)
		if f[0] == "fenced" {
			if err := r.fenced(f[1]); err != nil {
				return fmt.Errorf("%s: %w", state, err)
			}
			continue
		}
		hold, ok := stateRules[f[0]]
		if !ok {
			return fmt.Errorf("no state %q", f[0])
		}
		if err := hold(status, f[1:]); err != nil {
			return fmt.Errorf("%s: %w", state, err)
		}
	}
	return nil
}

// fenced holds when the last fencing was the node's, and so long ago that the others have noticed.
func (r *Reader) fenced(node string) error {
	all, err := r.Fencings()
	if err != nil {
		return err
	}
	if n := len(all); n == 0 || all[n-1].Victim != node || time.Since(all[n-1].Answered) < reboot*2/3 {
		return fmt.Errorf("found the fencings %+v", all)
	}
	return nil
}

// stateRules are the states that a page waits for, each of the nodes named after it; besides "fenced".
var stateRules = map[string]func(s *lab.Status, nodes []string) error{
	"ready": func(s *lab.Status, _ []string) error {
		if what := s.Missing(); len(what) > 0 {
			return errors.New("missing: " + strings.Join(what, "; "))
		}
		return nil
	},
	"idle": func(s *lab.Status, _ []string) error {
		if s.DCState != "S_IDLE" {
			return fmt.Errorf("the coordinator is in %q", s.DCState)
		}
		return nil
	},
	"online":  ofEach(func(s *lab.Status, n string) bool { return slices.Contains(s.Online, n) }),
	"primary": ofEach(func(s *lab.Status, n string) bool { return s.Nodes[n].SQL == "primary" && s.VIPNode == n }),
	"elsewhere": func(s *lab.Status, nodes []string) error {
		for n, node := range s.Nodes {
			if node.SQL == "primary" && s.VIPNode == n && !slices.Contains(nodes, n) {
				return nil
			}
		}
		return fmt.Errorf("no primary besides %v", nodes)
	},
	"streams": ofEach(func(s *lab.Status, n string) bool { return s.Nodes[n].Streaming }),
	"stopped": ofEach(func(s *lab.Status, n string) bool {
		return s.Nodes[n].Role == "" && s.Nodes[n].SQL != "primary" && s.Nodes[n].SQL != "standby"
	}),
	"candidate": ofEach(func(s *lab.Status, n string) bool {
		score, err := strconv.Atoi(s.Nodes[n].Score)
		return err == nil && score > 0
	}),
	"standby": ofEach(func(s *lab.Status, n string) bool { return s.Nodes[n].SQL == "standby" }),
	"powered": ofEach(func(s *lab.Status, n string) bool { return s.Nodes[n].Powered }),
	"diverged": ofEach(func(s *lab.Status, n string) bool {
		return strings.Contains(s.Nodes[n].Attributes[lab.Resource+"-status"], "diverged")
	}),
}

func ofEach(holds func(s *lab.Status, node string) bool) func(*lab.Status, []string) error {
	return func(s *lab.Status, nodes []string) error {
		for _, n := range nodes {
			if !holds(s, n) {
				return fmt.Errorf("%s: found %+v, VIP on %q, failures %v", n, s.Nodes[n], s.VIPNode, s.Failures)
			}
		}
		return nil
	}
}
