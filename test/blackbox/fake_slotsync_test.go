package blackbox

import (
	"os"
	"os/exec"
)

// slotSyncTitle is what the slot sync worker calls itself in its command line.
const slotSyncTitle = "postgres: slotsync worker"

// awaitSlotSync is the promotion of PostgreSQL 17.9 and 18.3 while that worker waits for a primary that says nothing:
// it goes on when somebody ends the worker.
func (s *server) awaitSlotSync() {
	self, err := os.Executable()
	if err != nil {
		die("%v", err)
	}
	worker := &exec.Cmd{Path: self, Args: []string{slotSyncTitle}}
	if err := worker.Start(); err != nil {
		die("%v", err)
	}
	s.event("slot sync worker: " + worker.Wait().Error())
	s.endPromotion()
}
