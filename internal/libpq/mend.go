package libpq

import "slices"

// tuning are the keywords that say neither where a connection leads nor whom to trust.
var tuning = []string{"connect_timeout", "keepalives", "keepalives_count", "keepalives_idle", "keepalives_interval", "tcp_user_timeout"}

// Mended returns a copy without what only tunes the connection, and without keywords that no libpq knows. The rest still tells
// which server is meant. One of those keywords may have been about trust; misspelt says that there was any.
func (v Values) Mended() (mended Values, misspelt bool) {
	mended = Values{}
	for name, value := range v {
		if _, known := keywords[name]; !known {
			misspelt = true
		} else if !slices.Contains(tuning, name) {
			mended[name] = value
		}
	}
	return mended, misspelt
}
