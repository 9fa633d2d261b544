package pacemaker

import (
	"context"
	"errors"
	"strconv"
	"time"

	"pgsqlms/internal/crm"
	"pgsqlms/test/sim/pacemaker/scheduler"
)

// The methods of tools that run attrd_updater.

// attrd connects to the local attrd. One that hangs does not accept the connection, so a request that is given up has
// no effect.
func (t tools) attrd(ctx context.Context, method, detail string) (*attrd, error) {
	const tool = "attrd_updater"
	d, err := t.connect(ctx, tool, method, detail)
	if err != nil {
		return nil, err
	}
	a := d.attrd
	if a == nil {
		return nil, notConnected(tool)
	}
	if err := t.process.Await(ctx, &d.changed, func() bool { return !a.hung || !a.alive() }); err != nil {
		return nil, err
	}
	if !a.alive() {
		return nil, notConnected(tool)
	}
	return a, nil
}

func (t tools) update(ctx context.Context, method, node string, u update) error {
	a, err := t.attrd(ctx, method, node+" "+u.name+" "+u.text)
	if u.node = t.node.cluster.named(node); err == nil && u.node != nil {
		a.request(u)
	}
	return err
}

func (t tools) Private(ctx context.Context, node, name string) (value string, ok bool, err error) {
	a, err := t.attrd(ctx, "Private", node+" "+name)
	if n := t.node.cluster.named(node); err == nil && n != nil {
		value = a.get(name, n)
	}
	return value, value != "", err
}

func (t tools) PrivateOfAll(ctx context.Context, name string) (map[string]string, error) {
	a, err := t.attrd(ctx, "PrivateOfAll", name)
	if err != nil {
		return nil, err
	}
	values := map[string]string{}
	for _, n := range t.node.cluster.nodes {
		if text := a.get(name, n); text != "" {
			values[n.Name] = text
		}
	}
	return values, nil
}

func (t tools) SetPrivate(ctx context.Context, node, name, value string) error {
	return t.update(ctx, "SetPrivate", node, update{name: name, text: value, private: true})
}

func (t tools) DeletePrivate(ctx context.Context, node, name string) error {
	return t.update(ctx, "DeletePrivate", node, update{name: name, private: true})
}

func (t tools) Scores(ctx context.Context, resource string, nodes []string) (map[string]int, error) {
	scores := make(map[string]int, len(nodes))
	if len(nodes) == 0 {
		return scores, nil
	}
	values, err := t.PrivateOfAll(ctx, crm.ScoreAttribute(resource))
	for _, node := range nodes {
		if score, ok := parseScore(values[node]); ok {
			scores[node] = score
		}
	}
	return scores, err
}

func (t tools) SetScore(ctx context.Context, node, resource string, score int) error {
	return t.update(ctx, "SetScore", node, update{name: crm.ScoreAttribute(resource), text: strconv.Itoa(score)})
}

func (t tools) UnmarkTarget(ctx context.Context, node, resource string) error {
	return t.update(ctx, "UnmarkTarget", node, update{name: crm.TargetAttribute(resource)})
}

func (t tools) SetStatus(ctx context.Context, node, resource, text string) error {
	return t.update(ctx, "SetStatus", node, update{name: crm.StatusAttribute(resource), text: crm.ShownStatus(text)})
}

// SetLink does nothing: no simulated constraint refers to that attribute.
func (tools) SetLink(context.Context, string, string, bool, time.Duration) error { return nil }

// AddLinkRule is refused: every simulated node has a link, so none has a reason for it.
func (tools) AddLinkRule(context.Context, string) error { return errors.ErrUnsupported }

// AnnounceChanges and SetParameter are refused, too: nobody changes a simulated node's configuration.
func (tools) AnnounceChanges(context.Context, string, string) error { return errors.ErrUnsupported }

func (tools) SetParameter(context.Context, string, string, string) error {
	return errors.ErrUnsupported
}

func (t tools) RefreshAttributes(ctx context.Context) error {
	a, err := t.attrd(ctx, "StoreAgain", "")
	if err == nil {
		a.refresh()
	}
	return err
}

func (t tools) reportedCount() string { return t.node.cluster.failCountName(scheduler.Reported, 0) }

func (t tools) ReportedFailures(ctx context.Context, node, _ string) (int, error) {
	text, _, err := t.Private(ctx, node, t.reportedCount())
	count, _ := parseScore(text)
	return count, err
}

func (t tools) CountFailure(ctx context.Context, node, _ string) error {
	return t.update(ctx, "CountFailure", node, update{name: t.reportedCount(), text: increment})
}

func (t tools) CorrectDoubleCount(ctx context.Context, node, resource string, before int) error {
	count, err := t.ReportedFailures(ctx, node, resource)
	if err != nil || count != before+2 {
		return err
	}
	return t.update(ctx, "CountOnce", node, update{name: t.reportedCount(), text: strconv.Itoa(before + 1)})
}
