package agenttest

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"pgsqlms/internal/crm"
)

// FakeCluster keeps attributes in memory as attrd does, so that a test can see how the agent handles them and their
// absence.
type FakeCluster struct {
	Preferred int // how often RaiseAdminEpoch was called
	Probed    []string

	Mu              sync.Mutex
	Attributes      map[string]string // "node name"
	ScoreOf         map[string]int
	permanentScores map[string]bool
	Record          string
	Status          map[string]string
	PromotedNodes   []string
	Failing         error
	Hanging         bool
	ClusterState    crm.State
	Configuration   crm.CIB

	Removed   []string // the nodes that Pacemaker knows, and Corosync does not
	Forgotten []string // the arguments of ForgetNode

	Parameters []string // the calls of SetParameter, as name=value

	QuorumState crm.Quorum
	Behind      string // the node whose own CIB lacks the record

	PromotionBan string // the clone and node whose promotion is banned
	KeptDown     string // the clone and node that are kept down

	ToCIB       time.Duration // how long attrd takes to write a score to the CIB
	written     time.Time     // when the last score was set
	Changes     int           // of scores; writing the same value is none, as Pacemaker ignores it
	Unstored    string        // the node whose score the CIB lacks
	Failed      []string
	Counted     []string // reported failures, as "node resource"
	CountedOnce []int    // the arguments of CorrectDoubleCount
}

func (f *FakeCluster) State(context.Context) (crm.State, error) { return f.ClusterState, f.Failing }

func (f *FakeCluster) CIB(context.Context) (crm.CIB, error) { return f.Configuration, f.Failing }

func (f *FakeCluster) RemovedNodes(context.Context) ([]string, error) { return f.Removed, f.Failing }

func (f *FakeCluster) ForgetNode(_ context.Context, node string) error {
	f.Forgotten = append(f.Forgotten, node)
	return f.Failing
}

func (f *FakeCluster) AnnounceChanges(_ context.Context, resource, value string) error {
	f.Configuration.Properties = maps.Collect(maps.All(f.Configuration.Properties))
	f.Configuration.Properties[crm.ChangesProperty(resource)] = value
	return f.Failing
}

func (f *FakeCluster) SetParameter(_ context.Context, _, name, value string) error {
	f.Parameters = append(f.Parameters, name+"="+value)
	return f.Failing
}

func (f *FakeCluster) SetArchiveGap(_ context.Context, resource string, g crm.ArchiveGap) error {
	properties := map[string]string{}
	maps.Copy(properties, f.Configuration.Properties)
	properties[g.Property(resource)] = g.Value()
	f.Configuration.Properties = properties
	return f.Failing
}

func (f *FakeCluster) DeleteNoteAndConstraint(ctx context.Context, n crm.CommandNote) error {
	f.Configuration.Locations = slices.DeleteFunc(f.Configuration.Locations, func(l crm.Location) bool {
		return l.ID == n.ID
	})
	return f.DeleteCommandNote(ctx, n)
}

func (f *FakeCluster) UnmarkTarget(_ context.Context, node, resource string) error {
	f.Mu.Lock()
	defer f.Mu.Unlock()
	delete(f.Attributes, node+" "+crm.TargetAttribute(resource))
	return f.Failing
}

func (f *FakeCluster) DeleteCommandNote(_ context.Context, n crm.CommandNote) error {
	delete(f.Configuration.Properties, n.Name())
	return f.Failing
}

func (f *FakeCluster) CountFailure(_ context.Context, node, resource string) error {
	f.Mu.Lock()
	defer f.Mu.Unlock()
	f.Counted = append(f.Counted, node+" "+resource)
	return nil
}

func (f *FakeCluster) ReportFailure(_ context.Context, node, resource string) error {
	f.Failed = append(f.Failed, node+" "+resource)
	return f.Failing
}

func (f *FakeCluster) ReportedFailures(context.Context, string, string) (int, error) {
	return len(f.Failed), f.Failing
}

func (f *FakeCluster) CorrectDoubleCount(_ context.Context, _, _ string, before int) error {
	f.CountedOnce = append(f.CountedOnce, before)
	return f.Failing
}

func (f *FakeCluster) NodeName(context.Context) (string, error) { return "b", f.Failing }

func (f *FakeCluster) Check() error { return f.Failing }

func (f *FakeCluster) Members(context.Context) ([]string, error) {
	f.Mu.Lock()
	defer f.Mu.Unlock()
	return slices.DeleteFunc([]string{"a", "b", "c"}, func(name string) bool {
		node, known := f.ClusterState.Node(name)
		return known && !node.Online
	}), f.Failing
}

func (f *FakeCluster) Private(ctx context.Context, node, name string) (string, bool, error) {
	if f.Hanging {
		<-ctx.Done()
		return "", false, ctx.Err()
	}
	f.Mu.Lock()
	defer f.Mu.Unlock()
	v, ok := f.Attributes[node+" "+name]
	return v, ok, f.Failing
}

func (f *FakeCluster) SetPrivate(_ context.Context, node, name, value string) error {
	f.Mu.Lock()
	defer f.Mu.Unlock()
	f.Attributes[node+" "+name] = value
	return f.Failing
}

func (f *FakeCluster) DeletePrivate(_ context.Context, node, name string) error {
	f.Mu.Lock()
	defer f.Mu.Unlock()
	delete(f.Attributes, node+" "+name)
	return f.Failing
}

func (f *FakeCluster) PrivateOfAll(ctx context.Context, name string) (map[string]string, error) {
	values := map[string]string{}
	members, _ := f.Members(ctx)
	for _, node := range members {
		v, ok, err := f.Private(ctx, node, name)
		if err != nil {
			return nil, err
		}
		if ok {
			values[node] = v
		}
	}
	return values, nil
}

func (f *FakeCluster) Scores(_ context.Context, _ string, nodes []string) (map[string]int, error) {
	f.Mu.Lock()
	defer f.Mu.Unlock()
	scores := maps.Clone(f.ScoreOf)
	maps.DeleteFunc(scores, func(node string, _ int) bool { return !slices.Contains(nodes, node) })
	return scores, f.Failing
}

func (f *FakeCluster) StoredScore(_ context.Context, node, _ string) (int, bool, error) {
	f.Mu.Lock()
	defer f.Mu.Unlock()
	if time.Since(f.written) < f.ToCIB {
		return 0, false, f.Failing
	}
	v, ok := f.ScoreOf[node]
	return v, ok, f.Failing
}

func (f *FakeCluster) SetLink(_ context.Context, node, address string, up bool, _ time.Duration) error {
	f.Mu.Lock()
	defer f.Mu.Unlock()
	f.Attributes[node+" "+crm.LinkAttribute(address)] = map[bool]string{true: "up", false: "down"}[up]
	return f.Failing
}

func (f *FakeCluster) AddLinkRule(context.Context, string) error { return f.Failing }

func (f *FakeCluster) RefreshAttributes(context.Context) error {
	f.Mu.Lock()
	defer f.Mu.Unlock()
	f.Unstored = ""
	return f.Failing
}

func (f *FakeCluster) SetScore(_ context.Context, node, _ string, score int) error {
	f.Mu.Lock()
	defer f.Mu.Unlock()
	if old, scored := f.ScoreOf[node]; !scored || old != score {
		f.Changes++
	}
	f.ScoreOf[node], f.written = score, time.Now()
	return f.Failing
}

func (f *FakeCluster) BanPromotion(_ context.Context, clone, node string, _ time.Time) error {
	f.PromotionBan = clone + " " + node
	return nil
}

func (f *FakeCluster) AllowPromotion(context.Context, string, string) error {
	f.PromotionBan = ""
	return nil
}

func (f *FakeCluster) KeepCrashedDown(_ context.Context, clone, node string, _ time.Time) error {
	f.Mu.Lock()
	defer f.Mu.Unlock()
	f.KeptDown = clone + " " + node
	return f.Failing
}

func (f *FakeCluster) LetCrashedStart(context.Context, string, string) error {
	f.Mu.Lock()
	defer f.Mu.Unlock()
	if f.Failing == nil {
		f.KeptDown = ""
	}
	return f.Failing
}

func (f *FakeCluster) MayHavePermanentScores(context.Context, string) bool {
	f.Mu.Lock()
	defer f.Mu.Unlock()
	return len(f.permanentScores) > 0 || f.Failing != nil
}

func (f *FakeCluster) DeletePermanentScore(_ context.Context, node, _ string) error {
	f.Mu.Lock()
	defer f.Mu.Unlock()
	delete(f.permanentScores, node)
	return f.Failing
}

func (f *FakeCluster) SetNodeAttribute(ctx context.Context, node, name, value string) error {
	return f.SetPrivate(ctx, node, name, value)
}

func (f *FakeCluster) Property(context.Context, string) (string, bool, error) {
	f.Mu.Lock()
	defer f.Mu.Unlock()
	return f.Record, f.Record != "", f.Failing
}

func (f *FakeCluster) PropertyAt(_ context.Context, node, _ string) (string, error) {
	f.Mu.Lock()
	defer f.Mu.Unlock()
	if node == f.Behind {
		return "", f.Failing
	}
	return f.Record, f.Failing
}

func (f *FakeCluster) Probe(_ context.Context, _, node string) error {
	f.Mu.Lock()
	defer f.Mu.Unlock()
	f.Probed = append(f.Probed, node)
	return f.Failing
}

func (f *FakeCluster) RaiseAdminEpoch(context.Context) error {
	f.Preferred++
	return f.Failing
}

func (f *FakeCluster) Quorum(context.Context) (crm.Quorum, error) { return f.QuorumState, f.Failing }

func (f *FakeCluster) SetProperty(_ context.Context, _, value string) error {
	f.Mu.Lock()
	defer f.Mu.Unlock()
	f.Record = value
	return f.Failing
}

func (f *FakeCluster) SetStatus(_ context.Context, node, _, text string) error {
	f.Mu.Lock()
	defer f.Mu.Unlock()
	f.Status[node] = text
	return f.Failing
}

func (f *FakeCluster) Promoted(context.Context, string) ([]string, error) {
	return f.PromotedNodes, f.Failing
}
