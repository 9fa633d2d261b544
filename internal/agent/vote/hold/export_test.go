package hold

const (
	MostRenewals          = mostRenewals
	RenewalsWhilePromoted = renewalsWhilePromoted
)

func (hd *Holder) Expire(given HaltedReceiver) { hd.expire(given) }

func (hd *Holder) Stands(given HaltedReceiver) bool { return hd.stands(given) }
