package crash

import (
	"context"
	"errors"
	"io/fs"
	"strconv"
	"time"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
)

// correctionDelay is how long after a report Pacemaker's recovery is assumed to be over.
const correctionDelay = 15 * time.Second

// countCrash raises the fail count without making Pacemaker recover the instance.
func (h *Handler) countCrash(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	h.CorrectCount(ctx) // afterwards an earlier death's double count could not be recognized
	if err := h.CRM.CountFailure(ctx, h.Req.Node(), h.Req.Instance); err != nil {
		h.Log.Infof("Pacemaker does not count that the postmaster was killed: %v", err)
	}
}

// ReportedFile returns the path of the file with the fail count from before the last report.
func (h *Handler) ReportedFile() string { return h.Dir.Path(".reported") }

// CorrectDoubleCount is CorrectCount for a monitor: it does nothing until the recovery is over. Changing an attribute
// aborts the transition, and Pacemaker may then stop a healthy standby to give its place in the clone to another node.
func (h *Handler) CorrectDoubleCount(ctx context.Context) {
	info, err := h.Host.Stat(h.ReportedFile())
	if err == nil && !system.Within(h.Host, info.Modified, correctionDelay) {
		ctx, cancel := timing.Part(ctx, timing.AnswerShare) // no later monitor tries again
		defer cancel()
		h.CorrectCount(ctx)
	}
}

// CorrectCount lowers the fail count by one if Pacemaker has counted the last report twice. It tries once for each
// report.
//
// Pacemaker 2.1.5 does so for a failure that crm_resource --fail reports.
func (h *Handler) CorrectCount(ctx context.Context) {
	text, err := h.Host.ReadFile(h.ReportedFile())
	if errors.Is(err, fs.ErrNotExist) {
		return
	}
	if err == nil {
		err = h.Host.Remove(h.ReportedFile())
	}
	before, parseErr := strconv.Atoi(string(text))
	if err == nil && parseErr == nil {
		err = h.CRM.CorrectDoubleCount(ctx, h.Req.Node(), h.Req.Instance, before)
	}
	if err != nil {
		h.Log.Infof("the fail count of %s may be higher by one than the failures: %v", h.Req.Instance, err)
	}
}
