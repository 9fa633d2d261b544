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
		if p := h.current(); !cibSaved().Equal(p.cibSaved) || time.Since(p.readAt) > planInterval {
			if h.readPlan(ctx) != nil {
				_ = runner.Pause(ctx, toolTimeout)
			}
		}
	}
}

func cibSaved() time.Time {
	info, err := os.Stat(crm.CIBFile)
	if err != nil {
		return time.Time{}
	}
	return info.ModTime()
}

func (h *holder) readPlan(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, toolTimeout)
	defer cancel()
	p := plan{readAt: time.Now(), cibSaved: cibSaved()}
	cib, err := h.cluster.CIB(ctx)
	if err != nil {
		return err
	}
	state, err := h.cluster.State(ctx)
	if err != nil {
		return err
	}
	r, exists := cib.Resource(h.resource)
	h.yieldToDevices(ctx, cib, r)
	instance, isShown := state.On(h.resource, h.node)
	record, err := election.ParseRecord(cib.Record(h.resource))
	p.isReplaced = err == nil && record.Node != "" && !record.PromotedLast(h.node)
	p.isManaged = exists && !state.Maintenance && (!isShown || instance.Managed)
	p.stops = p.isManaged && cib.NoQuorumPolicy() == crm.NoQuorumStop
	all := cib.OwnAddresses(h.resource, h.node)
	for _, a := range all {
		if address, isShown := state.On(a.Resource, h.node); a.IP.IsValid() && (!isShown || address.Managed) {
			p.addresses = append(p.addresses, gate.Address{IP: a.IP, Interface: virtualip.InterfaceFor(ctx, a.IP)})
		}
	}
	hasAllAddresses := len(p.addresses) == len(all)
	if p.isManaged && hasAllAddresses && cib.TriesLeaseFirst(h.node) && lease.Unsuitable(cib, r) == nil {
		detection, err := h.cluster.Detection(ctx)
		if err != nil {
			return err
		}
		report, err := h.db.Report(ctx)
		if err != nil {
			return err
		}
		if _, wait := cib.WatchdogWait(); !report.HasUsersList() { // with sync=auto, only the primary can tell
			p.standbys, p.terms = others(cib.NodeNames, h.node), lease.TermsFor(detection.Total(), wait)
		}
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.plan = p
	return nil
}

// yieldToDevices deletes the lease's device and levels when the administrator has added a fence device. Pacemaker would
// never use that one, and could not fence at all once the watchdog is turned off.
func (h *holder) yieldToDevices(ctx context.Context, cib crm.CIB, r crm.Resource) {
	if hidden := cib.HiddenByLease(); len(hidden) > 0 && h.cluster.Delete(ctx, cib.DeletionOfLease(r)) == nil {
		h.log.Infof("%s and its fencing levels are deleted, so that Pacemaker uses %s", cib.LeaseDevice(),
			strings.Join(hidden, ", "))
	}
}
