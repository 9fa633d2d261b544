package survey

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/readiness"
	"pgsqlms/internal/resource/nodereport"
	"pgsqlms/internal/sys/maybe"
	"pgsqlms/internal/sys/runner"
)

// Readiness is what decides whether the next primary could serve.
type Readiness struct {
	Published maybe.Result[map[string]nodereport.SelfTest] // by node, as of its agent's last test

	Own    *readiness.SelfTest // of this node, as of now; nil if not made
	OwnErr error               // why it is incomplete, although the instance has answered

	Locales map[string]maybe.Result[readiness.Locales] // by other node whose instance has answered
	Needs   maybe.Result[readiness.Needs]              // queried only if the nodes differ
}

// needsWait is the time for opening the databases.
const needsWait = 3 * time.Second

// askAgents reads what the agents report about their nodes.
func (s Surveyor) askAgents(ctx context.Context, f *Survey, asked *sync.WaitGroup) {
	asked.Go(func() {
		f.Readiness.Published = maybe.Of(
			reportsIn[nodereport.SelfTest](ctx, s, nodereport.SelfTestAttribute(f.Resource.Name)))
	})
	if slices.ContainsFunc(f.CIB.NodeNames, func(node string) bool {
		return f.CIB.Status(node, f.Resource.Name) != ""
	}) {
		asked.Go(func() {
			f.Statuses = maybe.Of(reportsIn[nodereport.Status](ctx, s, nodereport.StatusAttribute(f.Resource.Name)))
		})
	}
}

func reportsIn[T nodereport.Report](ctx context.Context, s Surveyor, attribute string) (map[string]T, error) {
	values, err := s.PrivateAttribute(ctx, attribute)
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

// askReadiness tests this node, and asks the other instances for their locales: a database may be newer than their
// self-tests.
func (s *Survey) askReadiness(ctx context.Context) {
	ctx, cancel := runner.WithTimeout(ctx, NeighbourWait+LookWait)
	defer cancel()
	var asked sync.WaitGroup
	defer asked.Wait()
	if !query.IsTimeout(s.Local.Err) {
		asked.Go(func() { s.testOwnNode(ctx) })
	}
	answered := slices.DeleteFunc(s.QueryableNodes(), func(node string) bool { return s.ReportOf(node) == nil })
	conninfo := sync.OnceValues(func() (pg.Conninfo, error) { return Bounded(ctx, 2*LookWait, s.PrimaryConninfo) })
	s.Readiness.Locales = OfEach(answered, func(node string) maybe.Result[readiness.Locales] {
		c, err := conninfo()
		if err != nil {
			return maybe.Failed[readiness.Locales](err)
		}
		return maybe.Of(s.Instance.localesAt(ctx, c.At(node), datadir.Major(s.ReportOf(node).Version)))
	})
}

func (i Instance) localesAt(ctx context.Context, c pg.Conninfo, major int) (readiness.Locales, error) {
	return Ask(ctx, i, func(of *pg.Instance) (readiness.Locales, error) {
		conn, err := of.ConnectRemote(ctx, c)
		if err != nil {
			return readiness.Locales{}, err
		}
		defer conn.Close()
		return readiness.ReadLocales(ctx, conn, major)
	})
}

// testOwnNode runs the agent's self-test, since the published result may be some seconds old.
func (s *Survey) testOwnNode(ctx context.Context) {
	reached := slices.DeleteFunc(s.QueryableNodes(), func(node string) bool {
		return query.IsTransient(s.Others[node].Err)
	})
	own, err := Ask(ctx, s.Instance, func(i *pg.Instance) (readiness.SelfTest, error) {
		return readiness.Test(ctx, i, reached)
	})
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
	ctx, cancel := runner.WithTimeout(ctx, needsWait)
	defer cancel()
	s.Readiness.Needs = maybe.Of(Ask(ctx, s.Instance, func(i *pg.Instance) (readiness.Needs, error) {
		return readiness.ReadNeeds(ctx, i)
	}))
}

// SelfTestOf returns the latest that is known of a node's self-test. It leaves out what no monitor renews, except the
// cause and the disk space after a failure.
func (s *Survey) SelfTestOf(node string) (t nodereport.SelfTest) {
	if published, err := s.Readiness.Published.Get(); err == nil {
		t = published[node]
	}
	if i, runs := s.State.On(s.Resource.Name, node); !runs || i.Role == crm.RoleStopped || !i.Managed {
		low := t.LowSpace
		t.Unfollowed = nil
		if t.SelfTest = (readiness.SelfTest{Fatal: t.Fatal}); slices.ContainsFunc(s.State.Failures,
			func(f crm.Failure) bool { return f.Node == node }) {
			t.LowSpace = low
		}
	}
	if locales, err := s.Readiness.Locales[node].Get(); err == nil {
		t.Locales = locales
	}
	if node == s.Node && s.Readiness.Own != nil {
		published := t.Fatal // the agent knows the log file, and has looked before the next start
		t.SelfTest = *s.Readiness.Own
		t.Fatal = cmp.Or(t.Fatal, published)
	}
	return t
}

// LibrariesLacking returns the libraries that another node has, and this one is known to lack.
func (s *Survey) LibrariesLacking(node string) []string {
	all := map[string]nodereport.SelfTest{}
	for _, name := range s.NodeNames() {
		all[name] = s.SelfTestOf(name)
	}
	return nodereport.LibrariesLacking(s.SelfTestOf(node).SelfTest, all)
}

// NodeWithLibrary returns a node that has a library: the primary's, if it does.
func (s *Survey) NodeWithLibrary(name string) string {
	for _, node := range append([]string{s.PromotedNode()}, s.NodeNames()...) {
		if slices.Contains(s.SelfTestOf(node).Libraries, name) {
			return node
		}
	}
	return ""
}

// CollationVersions returns the nodes by their version of a provider's collations.
func (s *Survey) CollationVersions(provider readiness.Provider) map[string][]string {
	nodes := map[string][]string{}
	for _, node := range s.NodeNames() {
		if version := s.SelfTestOf(node).Locales.Versions[provider]; version != "" {
			nodes[version] = append(nodes[version], node)
		}
	}
	return nodes
}
