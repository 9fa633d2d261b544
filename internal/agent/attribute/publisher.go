package attribute

import (
	"context"
	"encoding/json"
	"hash/crc32"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/parallel"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/crm"
)

// State is what this node has published.
type State struct {
	PublishedVersion string    `json:"version,omitempty"`
	VersionCheckedAt time.Time `json:"versionChecked,omitzero"`

	SelfTestChecksum json.Number `json:"selfTest,omitempty"`
	SelfTestedAt     time.Time   `json:"selfTested,omitzero"`

	TLSChecksum string    `json:"tls,omitempty"`
	TLSTriedAt  time.Time `json:"tlsTried,omitzero"`

	NextStart string `json:"nextStart,omitempty"`

	SlotsPublished   string    `json:"slotsTold,omitempty"`
	SlotsPublishedAt time.Time `json:"slotsToldAt,omitzero"`

	ArchivePublished   string    `json:"archiveTold,omitempty"` // with the nodes at that time
	ArchivePublishedAt time.Time `json:"archiveToldAt,omitzero"`

	KeepsList string `json:"keepsList,omitempty"`

	StatusText      string    `json:"trouble,omitempty"`
	StatusWrittenAt time.Time `json:"shown,omitzero"`

	PublishedLinks map[string]bool `json:"links,omitempty"` // by the virtual IP's resource
}

// KeptByStart returns the part of the state that survives a start, a stop or a change of role.
func (s State) KeptByStart() State {
	for _, a := range Table {
		if a.cache != nil && a.Lifetime != Node {
			s.set(a, "", time.Time{})
		}
	}
	return s
}

func (s *State) set(a Attribute, value string, at time.Time) {
	cachedValue, cachedAt := a.cache(s)
	*cachedValue, *cachedAt = value, at
}

// Publisher writes attributes, and remembers their values, so that a monitor starts no process for an unchanged one.
type Publisher struct {
	action.Env
	State state.Section[State]
}

// Last returns the cached value, and when it was written or checked. The value is empty if nothing was written.
func (p *Publisher) Last(a Attribute) (string, time.Time) {
	s := p.State.Get()
	value, at := a.cache(&s)
	return *value, *at
}

// Publish sets this node's attribute, unless it has that value already. An empty value deletes the attribute. After an
// error, the next call tries again.
func (p *Publisher) Publish(ctx context.Context, a Attribute, value string) error {
	if p.isCurrent(a, a.cached(value)) {
		return nil
	}
	return p.Write(ctx, a, value)
}

// Write is Publish without trust in the cache.
func (p *Publisher) Write(ctx context.Context, a Attribute, value string) error {
	self, err := p.Req.NodeName(ctx)
	if err != nil {
		return err
	}
	return p.write(ctx, a, []string{self}, value, a.cached(value))
}

// PublishOn is Publish for the attribute of each of the nodes. A node that was away has lost the attribute, so a change
// of the nodes, or of the standbys that are ready, counts as a change of the value.
func (p *Publisher) PublishOn(ctx context.Context, a Attribute, value string, nodes, ready []string) error {
	cached := strings.Join(slices.Concat([]string{value}, nodes, ready), " ")
	if p.isCurrent(a, cached) {
		return nil
	}
	return p.write(ctx, a, nodes, value, cached)
}

// cached returns what the cache keeps of a value.
func (a Attribute) cached(value string) string {
	if a.checksum {
		return strconv.FormatUint(uint64(crc32.ChecksumIEEE([]byte(value))), 10)
	}
	return value
}

func (p *Publisher) isCurrent(a Attribute, cached string) bool {
	last, at := p.Last(a)
	return last == cached && (a.renewal == 0 || system.Within(p.Host, at, a.renewal))
}

// Unknown is cached after a failed write, and equals no value. Example: the write of B times out, but attrd takes it.
// If the cache still had A, a later change back to A would not be written.
const Unknown = "?"

func (p *Publisher) write(ctx context.Context, a Attribute, nodes []string, value, cached string) error {
	err := parallel.Each(nodes, func(node string) error {
		if value == "" {
			return p.CRM.DeletePrivate(ctx, node, p.Req.Attribute(a.Name))
		}
		return p.CRM.SetPrivate(ctx, node, p.Req.Attribute(a.Name), value)
	})
	p.NoteWrite(a, cached, err)
	return err
}

// NoteWrite caches the outcome of a write.
func (p *Publisher) NoteWrite(a Attribute, cached string, err error) {
	if err != nil {
		cached = a.cached(Unknown)
	}
	now := p.Host.Now()
	p.State.Update(func(s *State) { s.set(a, cached, now) })
}

// Doubt saves that the attribute may have any value.
func (p *Publisher) Doubt(a Attribute) {
	p.State.Save(func(s *State) { s.set(a, a.cached(Unknown), time.Time{}) })
}

// Due reports whether the attribute was neither written nor checked within interval, and then counts it as checked.
func (p *Publisher) Due(a Attribute, interval time.Duration) bool {
	return p.State.Due(p.Host, interval, func(s *State) *time.Time { _, at := a.cache(s); return at })
}

// MakeDue makes the next call of Due report true. Until then, Last returns the zero time.
func (p *Publisher) MakeDue(a Attribute) {
	p.State.Update(func(s *State) { _, at := a.cache(s); *at = time.Time{} })
}

// PublishLink sets the attribute for the link of a virtual IP, unless it has that value already. Constraints read it,
// so it is not private. wasKnown is false if no earlier value was cached.
func (p *Publisher) PublishLink(ctx context.Context, resource string, up bool) (changed, wasKnown bool, err error) {
	links := map[string]bool{}
	maps.Copy(links, p.State.Get().PublishedLinks)
	was, wasKnown := links[resource]
	if wasKnown && was == up {
		return false, true, nil
	}
	links[resource] = up
	if err = p.CRM.SetLink(ctx, p.Req.Node(), resource, up, crm.LinkDelay); err != nil {
		delete(links, resource) // attrd may have the value all the same
	}
	p.State.Update(func(s *State) { s.PublishedLinks = links })
	return err == nil, wasKnown, err
}

// PublishLinkAtOnce has that attribute written to the CIB without the delay, which the next PublishLink restores.
func (p *Publisher) PublishLinkAtOnce(ctx context.Context, resource string, up bool) error {
	p.State.Update(func(s *State) { s.PublishedLinks = nil })
	return p.CRM.SetLink(ctx, p.Req.Node(), resource, up, 0)
}

// Reset forgets all values, so that each attribute is published again when its owner next checks it. The status
// only becomes due, because a text that attrd still has must be cleared later.
func (p *Publisher) Reset() { p.State.Update(func(s *State) { *s = State{StatusText: s.StatusText} }) }
