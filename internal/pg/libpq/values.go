package libpq

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
)

// choice is a value that a keyword may have, and the first major version with it.
type choice struct {
	value string
	since int
}

// choices lists the allowed values of keywords. They are compared exactly, and the empty value is not allowed.
var choices = map[string][]choice{
	"channel_binding":      {{"disable", 0}, {"prefer", 0}, {"require", 0}},
	"gssencmode":           {{"disable", 0}, {"prefer", 0}, {"require", 0}},
	"load_balance_hosts":   {{"disable", 0}, {"random", 0}},
	"max_protocol_version": {{"3.0", 0}, {"3.2", 0}, {"latest", 0}},
	"min_protocol_version": {{"3.0", 0}, {"3.2", 0}, {"latest", 0}},
	"sslcertmode":          {{"disable", 0}, {"allow", 0}, {"require", 0}},
	"sslmode": {{"disable", 0}, {"allow", 0}, {"prefer", 0}, {"require", 0}, {"verify-ca", 0},
		{"verify-full", 0}},
	"sslnegotiation": {{"postgres", 0}, {"direct", 0}},
	"target_session_attrs": {{"any", 0}, {"read-write", 0}, {"read-only", 14}, {"primary", 14}, {"standby", 14},
		{"prefer-standby", 14}},
}

// checkValues validates the values. It also rejects what libpq would notice only on reaching the last host of a list,
// that is, after a failover.
func (c Client) checkValues(v Values) error {
	servers, err := v.Servers()
	if err != nil {
		return err
	}
	if _, set := v["connect_timeout"]; set {
		err = v.checkNumber("connect_timeout", math.MinInt32, math.MaxInt32)
	}
	if slices.ContainsFunc(servers, func(s Server) bool { return !s.OverSocket() }) {
		err = cmp.Or(err, v.checkTCP())
	}
	return cmp.Or(c.checkChoices(v), c.checkAuthMethods(v["require_auth"]), c.checkTLS(v, servers),
		v.checkProtocols(), err)
}

func (c Client) checkChoices(v Values) error {
	for _, name := range slices.Sorted(maps.Keys(choices)) {
		value, set := v[name]
		if !set {
			continue
		}
		if err := c.checkChoice(name, value, choices[name]); err != nil {
			return err
		}
	}
	return nil
}

func (c Client) checkChoice(name, value string, among []choice) error {
	var known []string
	for _, one := range among {
		switch {
		case one.since <= c.Version:
			known = append(known, one.value)
		case one.value == value:
			return refusef("%s=%s needs libpq %d, and this is libpq %d", name, one.value, one.since, c.Version)
		}
	}
	if !slices.Contains(known, value) {
		return refusef("%s has an unknown value, expected one of %s", name, strings.Join(known, ", "))
	}
	return nil
}

// number reads a whole number as libpq does: blanks around it and a sign are allowed, a unit is not.
func number(text string) (n int, ok bool) {
	parsed, err := strconv.ParseInt(strings.Trim(text, conninfoSpace), 10, 32)
	return int(parsed), err == nil
}

func (v Values) checkNumber(name string, least, most int) error {
	n, ok := number(v[name])
	switch {
	case !ok:
		return refusef("%s is not a whole number, expected one without a unit", name)
	case n < least || n > most:
		return refusef("%s is %d, expected %d to %d", name, n, least, most)
	}
	return nil
}

// checkTCP validates the TCP options against Linux's limits (tcp(7)), because libpq fails if the kernel rejects a
// socket option. That includes 0, although PostgreSQL's manual calls it the system default.
func (v Values) checkTCP() error {
	if _, set := v["keepalives"]; set {
		if on, ok := number(v["keepalives"]); !ok {
			return refusef("keepalives is not a whole number, expected 1 or 0")
		} else if on == 0 {
			return nil // libpq does not look at the others
		}
	}
	for _, option := range []struct {
		name        string
		least, most int
	}{
		{"keepalives_idle", 1, 32767}, {"keepalives_interval", 1, 32767}, {"keepalives_count", 1, 127},
		{"tcp_user_timeout", math.MinInt32, math.MaxInt32},
	} {
		if _, set := v[option.name]; !set {
			continue
		}
		if err := v.checkNumber(option.name, option.least, option.most); err != nil {
			return err
		}
	}
	return nil
}

var authMethods = []choice{
	{"password", 0}, {"md5", 0}, {"gss", 0}, {"sspi", 0}, {"scram-sha-256", 0}, {"oauth", 18}, {"none", 0},
}

func (c Client) checkAuthMethods(list string) error {
	if list == "" {
		return nil
	}
	var seen []string
	for part := range strings.SplitSeq(list, ",") {
		method, negated := strings.CutPrefix(part, "!")
		if err := c.checkChoice("require_auth", method, authMethods); err != nil {
			return err
		}
		if negated != strings.HasPrefix(list, "!") || slices.Contains(seen, method) {
			return refusef("require_auth names a method twice, or only some with !; expected each once, and all with " +
				"! or all without")
		}
		seen = append(seen, method)
	}
	return nil
}

func (v Values) checkProtocols() error {
	if least := v["min_protocol_version"]; v["max_protocol_version"] == "3.0" && least != "" && least != "3.0" {
		return refusef("min_protocol_version is higher than max_protocol_version")
	}
	return nil
}
