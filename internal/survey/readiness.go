package survey

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"pgsqlms/internal/command"
	"pgsqlms/internal/nodereport"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/readiness"
	"pgsqlms/internal/probe"
)

// Readiness is what decides whether the next primary could serve.
type Readiness struct {
	Published probe.Result[map[string]nodereport.SelfTest] // by node, as of its agent's last test

	Own    *readiness.SelfTest // of this node, as of now; nil if not made
	OwnErr error               // why it is incomplete, although the instance has answered

	Locales map[string]probe.Result[readiness.Locales] // by node whose instance has answered
	Needs   probe.Result[readiness.Needs]              // queried only if the nodes differ
}

// needsWait is the time for opening all databases.
const needsWait = 3 * time.Second

// askAgents reads what the agents report about their nodes.
func (s Surveyor) askAgents(ctx context.Context, f *Survey, asked *sync.WaitGroup) {
	asked.Go(func() {
		f.Readiness.Published = probe.Of(reportsIn[nodereport.SelfTest](ctx, s, nodereport.SelfTestAttribute(f.Resource.Name)))
	})
	if slices.ContainsFunc(f.CIB.NodeNames, func(node string) bool { return f.CIB.Status(node, f.Resource.Name) != "" }) {
		asked.Go(func() {
			f.Statuses = probe.Of(reportsIn[nodereport.Status](ctx, s, nodereport.StatusAttribute(f.Resource.Name)))
		})
	}
}

func reportsIn[T nodereport.Report](ctx context.Context, s Surveyor, attribute string) (map[string]T, error) {
	values, err := s.privateAttribute(ctx, attribute)
	if err != nil {
		return nil, err
	}
	return nodereport.Decode[T](values)
}

// StatusOf returns what a node's agent says is wrong. Its Text is empty if nothing is.
func (s *Survey) StatusOf(node string) (status nodereport.Status) {
	if all, err := s.Statuses.Get(); err == nil {
		status = all[node]
	}
	return status.Explaining(s.CIB.Status(node, s.Resource.Name))
}

// askReadiness tests this node, and asks the instances that have answered for their locales.
func (s *Survey) askReadiness(ctx context.Context) {
	ctx, cancel := command.WithTimeout(ctx, NeighbourWait+LookWait)
	defer cancel()
	var asked sync.WaitGroup
	defer asked.Wait()
	if !pg.IsTimeout(s.Local.Err) {
		asked.Go(func() { s.testOwnNode(ctx) })
	}
	answered := slices.DeleteFunc(s.NodeNames(), func(node string) bool { return s.ReportOf(node) == nil })
	conninfo := sync.OnceValues(func() (pg.Conninfo, error) { return Bounded(ctx, 2*LookWait, s.conninfo) })
	s.Readiness.Locales = ofEach(answered, func(node string) probe.Result[readiness.Locales] {
		major := pg.Major(s.ReportOf(node).Version)
		if node == s.Node {
			return probe.Of(s.Instance.locales(ctx, major, s.Instance.Instance.Connect))
		}
		c, err := conninfo()
		if err != nil {
			return probe.Failed[readiness.Locales](err)
		}
		return probe.Of(s.Instance.locales(ctx, major, func(ctx context.Context) (*pg.Conn, error) {
			return s.Instance.Instance.ConnectRemote(ctx, c.At(node))
		}))
	})
}

func (i Instance) locales(ctx context.Context, major int, connect func(context.Context) (*pg.Conn, error)) (readiness.Locales, error) {
	return ask(ctx, i, func(*pg.Instance) (readiness.Locales, error) {
		conn, err := connect(ctx)
		if err != nil {
			return readiness.Locales{}, err
		}
		defer conn.Close()
		return readiness.ReadLocales(ctx, conn, major)
	})
}

// testOwnNode runs the agent's self-test, since the published result may be some seconds old.
func (s *Survey) testOwnNode(ctx context.Context) {
	reached := slices.DeleteFunc(s.QueryableNodes(), func(node string) bool { return pg.IsTransient(s.Others[node].Err) })
	own, err := ask(ctx, s.Instance, func(i *pg.Instance) (readiness.SelfTest, error) { return readiness.Test(ctx, i, reached) })
	s.Readiness.Own = &own
	if s.Local.OK() && !errors.Is(err, pg.ErrConninfo) { // which the queries of the other nodes report
		s.Readiness.OwnErr = err
	}
}

// askNeeds asks the local instance what the databases need, if that can matter.
func (s *Survey) askNeeds(ctx context.Context) {
	differ := slices.ContainsFunc(s.NodeNames(), func(node string) bool { return len(s.LibrariesLacking(node)) > 0 }) ||
		len(s.CollationVersions(readiness.Libc)) > 1 || len(s.CollationVersions(readiness.ICU)) > 1
	if !differ || !s.Local.OK() {
		return
	}
	ctx, cancel := command.WithTimeout(ctx, needsWait)
	defer cancel()
	s.Readiness.Needs = probe.Of(ask(ctx, s.Instance, func(i *pg.Instance) (readiness.Needs, error) { return readiness.ReadNeeds(ctx, i) }))
}

// SelfTestOf returns the latest self-test of a node, which is empty if there is none.
func (s *Survey) SelfTestOf(node string) (t nodereport.SelfTest) {
	if published, err := s.Readiness.Published.Get(); err == nil {
		t = published[node]
	}
	if node == s.Node && s.Readiness.Own != nil {
		t.SelfTest = *s.Readiness.Own
	}
	return t
}

// LibrariesLacking returns the libraries that the primary's node has, and this one is known to lack.
func (s *Survey) LibrariesLacking(node string) []string {
	ofPrimary, own := s.SelfTestOf(s.PromotedNode()), s.SelfTestOf(node)
	return slices.DeleteFunc(slices.Clone(ofPrimary.Libraries), func(name string) bool { return own.Libraries == nil || slices.Contains(own.Libraries, name) })
}

// CollationVersions returns the nodes by their version of a provider's collations.
func (s *Survey) CollationVersions(provider readiness.Provider) map[string][]string {
	nodes := map[string][]string{}
	for _, node := range s.NodeNames() {
		if l, err := s.Readiness.Locales[node].Get(); err == nil && l.Versions[provider] != "" {
			nodes[l.Versions[provider]] = append(nodes[l.Versions[provider]], node)
		}
	}
	return nodes
}
