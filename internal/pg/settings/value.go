package settings

import (
	"math"
	"strconv"
	"strings"
)

// unit is a unit of PostgreSQL's settings, in bytes or microseconds.
type unit struct {
	name string
	size float64
}

// units are those of memory and of time, each from the largest down.
var units = [][]unit{
	{{"TB", 1 << 40}, {"GB", 1 << 30}, {"MB", 1 << 20}, {"kB", 1 << 10}, {"B", 1}},
	{{"d", 86400e6}, {"h", 3600e6}, {"min", 60e6}, {"s", 1e6}, {"ms", 1e3}, {"us", 1}},
}

// normalize returns one spelling for all those of a value, as SHOW does: 128MB for 16384 and for '131072 kB'. kind and
// base are vartype and unit of pg_settings.
func normalize(value, kind, base string) string {
	switch kind {
	case "bool", "enum":
		return plainBool(strings.ToLower(value))
	case "integer", "real":
		return normalizeNumber(value, kind == "integer", base)
	}
	return value
}

// plainBool returns on or off for a Boolean in lower case, of which PostgreSQL accepts any unique prefix (parse_bool in
// bool.c).
func plainBool(value string) string {
	switch {
	case value == "":
	case value == "1", strings.HasPrefix("true", value), strings.HasPrefix("yes", value):
		return "on"
	case value == "0", value == "of", strings.HasPrefix("false", value), strings.HasPrefix("no", value):
		return "off"
	}
	return value
}

// IsOff reports whether PostgreSQL reads a value as off.
func IsOff(value string) bool { return plainBool(strings.ToLower(value)) == "off" }

// AtLeast reports whether PostgreSQL reads the value of an integer setting without a unit as least or more. It may be
// octal, hexadecimal or a fraction (parse_int in guc.c).
func AtLeast(value string, least int) bool {
	value = strings.TrimSpace(value)
	if n, err := strconv.ParseInt(value, 0, 64); err == nil {
		return n >= int64(least)
	}
	n, err := strconv.ParseFloat(value, 64)
	return err == nil && math.RoundToEven(n) >= float64(least)
}

func normalizeNumber(value string, whole bool, base string) string {
	number, given, ok := splitNumber(value)
	factor, baseName, _ := splitNumber(base) // as in 8kB
	family, baseSize := findUnit(baseName)
	baseSize *= max(factor, 1)
	_, size := findUnit(given)
	switch {
	case !ok || given != "" && (size == 0 || baseSize == 0):
		return value
	case given != "":
		number *= size / baseSize
	}
	if whole {
		number = math.RoundToEven(number)
	}
	for _, u := range family {
		if n := number * baseSize / u.size; n > 0 && n == math.Trunc(n) {
			return strconv.FormatFloat(n, 'f', -1, 64) + u.name
		}
	}
	return strconv.FormatFloat(number, 'f', -1, 64)
}

// splitNumber splits text such as "64 MB". A number with a leading zero is octal, as in log_file_mode.
func splitNumber(text string) (number float64, unitName string, ok bool) {
	digits := strings.TrimRight(text, "BkMGTusmindh")
	unitName, digits = text[len(digits):], strings.TrimSpace(digits)
	if n, err := strconv.ParseInt(digits, 0, 64); err == nil {
		return float64(n), unitName, true
	}
	number, err := strconv.ParseFloat(digits, 64)
	return number, unitName, err == nil
}

func findUnit(name string) (family []unit, size float64) {
	for _, family := range units {
		for _, u := range family {
			if u.name == name {
				return family, u.size
			}
		}
	}
	return nil, 0
}
