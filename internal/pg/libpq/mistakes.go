package libpq

import "slices"

// tuning are the keywords that affect neither where a connection goes nor whom it trusts.
var tuning = []string{
	"connect_timeout", "keepalives", "keepalives_count", "keepalives_idle", "keepalives_interval", "tcp_user_timeout",
}

// WithoutMistakes returns a copy without the tuning keywords and without keywords that no libpq knows. The rest still
// identifies the server. misspelt reports whether an unknown keyword was dropped, which may have concerned trust.
func (v Values) WithoutMistakes() (mended Values, misspelt bool) {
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
