package leasing

import (
	"context"
	"os"
	"strings"
	"time"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/resource/lease"
	"pgsqlms/internal/sys/gate"
	"pgsqlms/internal/sys/runner"
	"pgsqlms/internal/virtualip"
)

// planInterval is how long a plan is trusted while the CIB's file stays the same, as it does on a full disk.
const planInterval = time.Minute

// plan is what the cluster's configuration asks of the process.
type plan struct {
	readAt, cibSaved time.Time

	isReplaced bool           // the record shows that another node was promoted, or is being
	isManaged  bool           // Pacemaker manages this node's instance
	stops      bool           // and stops it when the quorum is lost
	addresses  []gate.Address // the virtual IPs that Pacemaker manages, and so would start again
	standbys   []string       // those of the lease; none if there is to be no lease
	terms      lease.Terms
}

func (h *holder) current() plan {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.plan
}

// watchPlan reads the plan again when the configuration has changed. Without an answer the last plan holds.
func (h *holder) watchPlan(ctx context.Context) {
	for runner.Pause(ctx, lease.Interval) == nil {
		if h.current().isOutdated() && h.readPlan(ctx) != nil {
			_ = runner.Pause(ctx, toolTimeout)
		}
	}
}

func (p plan) isOutdated() bool {
	return !cibSaved().Equal(p.cibSaved) || time.Since(p.readAt) > planInterval
}

func cibSaved() time.Time {
	info, err := os.Stat(crm.CIBFile)
	if err != nil {
		return time.Time{}
	}
	return info.ModTime()
}

// readPlan reads the whole plan. What Pacemaker says takes effect even if the terms cannot be found: a replaced
// primary has to stay silent although it answers no query.
func (h *holder) readPlan(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, toolTimeout)
	defer cancel()
	readAt, saved := time.Now(), cibSaved()
	cib, wantsLease, err := h.askPacemaker(ctx)
	if err != nil {
		return err
	}
	if cib.Quorum && h.current().isManaged {
		h.yieldToDevices(ctx, cib)
	}
	var standbys []string
	var terms lease.Terms
	if wantsLease {
		detection, err := h.cluster.Detection(ctx)
		if err != nil {
			return err
		}
		report, err := h.db.Report(ctx)
		if err != nil {
			return err
		}
		if _, wait := cib.WatchdogWait(); !report.HasUsersList() { // with sync=auto, only the primary can tell
			standbys, terms = others(cib.NodeNames, h.node), lease.TermsFor(detection.Total(), wait)
		}
	}
	h.change(func(p *plan) { p.readAt, p.cibSaved, p.standbys, p.terms = readAt, saved, standbys, terms })
	return nil
}

// askPacemaker updates the plan but for its terms, and reports whether the configuration asks for a lease.
func (h *holder) askPacemaker(ctx context.Context) (cib crm.CIB, wantsLease bool, err error) {
	if cib, err = h.cluster.CIB(ctx); err != nil {
		return cib, false, err
	}
	state, err := h.cluster.State(ctx)
	if err != nil {
		return cib, false, err
	}
	r, exists := cib.Resource(h.resource)
	instance, isShown := state.On(h.resource, h.node)
	isManaged := exists && !state.Maintenance && (!isShown || instance.Managed)
	managed, areAll := h.managedAddresses(ctx, cib, state)
	wantsLease = isManaged && areAll && cib.TriesLeaseFirst(h.node) && lease.Unsuitable(cib, r) == nil
	record, recordErr := election.ParseRecord(cib.Record(h.resource))
	h.change(func(p *plan) {
		p.isReplaced = recordErr == nil && record.Node != "" && !record.PromotedLast(h.node)
		p.isManaged, p.addresses = isManaged, managed
		p.stops = isManaged && cib.NoQuorumPolicy() == crm.NoQuorumStop
		if !wantsLease {
			p.standbys = nil
		}
	})
	return cib, wantsLease, nil
}

// managedAddresses returns the virtual IPs that Pacemaker manages, and whether there are no others.
func (h *holder) managedAddresses(ctx context.Context, cib crm.CIB, state crm.State) (found []gate.Address, _ bool) {
	all := cib.OwnAddresses(h.resource, h.node)
	for _, a := range all {
		if address, isShown := state.On(a.Resource, h.node); a.IP.IsValid() && (!isShown || address.Managed) {
			found = append(found, gate.Address{IP: a.IP, Interface: virtualip.InterfaceFor(ctx, a.IP)})
		}
	}
	return found, len(found) == len(all)
}

func (h *holder) change(edit func(*plan)) {
	h.mu.Lock()
	defer h.mu.Unlock()
	edit(&h.plan)
}

// yieldToDevices deletes the lease's device and levels when the administrator has added a fence device. Pacemaker would
// never use that one, and could not fence at all once the watchdog is turned off.
func (h *holder) yieldToDevices(ctx context.Context, cib crm.CIB) {
	r, _ := cib.Resource(h.resource)
	hidden := cib.HiddenByLease()
	if len(hidden) > 0 && h.cluster.DeleteLease(ctx, cib, r) == nil {
		h.log.Infof("the lease's device and levels are deleted, so that Pacemaker uses %s", strings.Join(hidden, ", "))
	}
}
