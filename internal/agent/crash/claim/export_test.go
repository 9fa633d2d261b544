package claim

const ClaimWait = claimWait

var ErrForbidden = errForbidden

func (cl *Claim) WatchLock() string { return cl.watchLock() }
