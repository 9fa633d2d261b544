package names

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"time"

	"pgsqlms/internal/sys/runner"
)

// Book is the file with the last known addresses of the hosts that one resource needs.
type Book struct {
	Path string // on the disk, for a node that boots while DNS is away
	Copy string // below /run, so that no monitor waits for the disk
}

// content is the file's format. Users have stored it, so the keys never change.
type content struct {
	Addresses map[string][]netip.Addr `json:"addresses"`
	Unsaved   bool                    `json:"unsaved,omitempty"` // in the copy: the disk has not taken this
}

const (
	maxBook = 1 << 20

	// diskWait bounds a read or a write of the file on the disk.
	diskWait = time.Second
)

func read(path string) (c content, err error) {
	f, err := runner.OpenOwn(path, os.O_RDONLY)
	if err != nil {
		return c, err
	}
	defer f.Close()
	return c, json.NewDecoder(io.LimitReader(f, maxBook)).Decode(&c)
}

// read returns the copy, or else the file on the disk. A damaged file counts as empty.
func (b Book) read(ctx context.Context) (c content, isCopy bool) {
	if c, err := read(b.Copy); err == nil {
		return c, true
	}
	ctx, cancel := context.WithTimeout(ctx, diskWait)
	defer cancel()
	c, _ = runner.Within(ctx, 0, func() (content, error) { return read(b.Path) })
	return c, false
}

// find returns a host's addresses from any book whose path matches b's.
func (b Book) find(host string) []netip.Addr {
	for _, pattern := range []string{b.Copy, b.Path} {
		paths, _ := filepath.Glob(pattern)
		for _, path := range paths {
			if c, _ := read(path); len(c.Addresses[host]) > 0 {
				return c.Addresses[host]
			}
		}
	}
	return nil
}

// Finding is how the name service compares with a book.
type Finding struct {
	Failing  []string // the hosts in the book for which it has given no addresses promptly
	Wrong    []string // the nodes for which it lacks the address that Corosync has
	Outdated bool     // Update has work, or may have: only a longer wait tells what a slow name service says
}

// Compare asks the name service for these hosts, or for those in the book if there are none. It returns promptly.
func (b Book) Compare(ctx context.Context, hosts []string) (f Finding) {
	c, isCopy := b.read(ctx)
	listed := slices.Sorted(maps.Keys(c.Addresses))
	if len(hosts) == 0 {
		hosts = listed
	}
	f.Outdated = c.Unsaved || len(listed) > 0 && !isCopy ||
		slices.ContainsFunc(listed, func(host string) bool { return !slices.Contains(hosts, host) })
	lookups := Default.startAll(hosts)
	for _, host := range hosts {
		l, known := lookups[host], c.Addresses[host]
		switch ended := l.endsPromptly(ctx); {
		case ended && l.err == nil:
			f.Outdated = f.Outdated || !slices.Equal(l.found, known)
		case len(known) > 0:
			f.Failing = append(f.Failing, host)
			fallthrough
		default:
			f.Outdated = f.Outdated || !ended
		}
		if Default.known(ctx, l, host).Corrected {
			f.Wrong = append(f.Wrong, host)
		}
	}
	return f
}

// Update makes the book that of these hosts, or renews those that it has if there are none. It waits for the name
// service, and a host without an answer keeps its addresses. Only one process may call it at a time.
func (b Book) Update(ctx context.Context, hosts []string) error {
	before, isCopy := b.read(ctx)
	if len(hosts) == 0 {
		hosts = slices.Collect(maps.Keys(before.Addresses))
	}
	now := content{Addresses: map[string][]netip.Addr{}}
	for host, l := range Default.startAll(hosts) {
		found, err := l.result(ctx, host)
		if err != nil {
			found = before.Addresses[host]
		}
		if len(found) > 0 {
			now.Addresses[host] = found
		}
	}
	if isCopy && !before.Unsaved && maps.EqualFunc(now.Addresses, before.Addresses, slices.Equal) {
		return nil
	}
	writing, cancel := context.WithTimeout(context.WithoutCancel(ctx), diskWait)
	defer cancel()
	_, err := runner.Within(writing, 0, func() (struct{}, error) { return struct{}{}, write(b.Path, now) })
	return errors.Join(err, write(b.Copy, content{Addresses: now.Addresses, Unsaved: err != nil}))
}

func write(path string, c content) error {
	text, _ := json.Marshal(c) // strings and addresses have no error
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return runner.ReplaceDurably(path, text)
}
