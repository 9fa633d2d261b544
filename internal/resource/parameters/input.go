package parameters

import (
	"cmp"
	"path/filepath"
	"slices"
)

// input implements metadata.Input, which describes the methods.
type input struct {
	given, byDefault string
	wrong            bool
}

func (in *input) Text() string  { return cmp.Or(in.given, in.byDefault) }
func (in *input) IsSet() bool   { return in.given != "" }
func (in *input) IsWrong() bool { return in.wrong }

func (in *input) Path(fallback string) string {
	in.byDefault = cmp.Or(in.byDefault, fallback)
	in.wrong = !filepath.IsAbs(in.Text())
	return in.Text()
}

func (in *input) Flag() bool {
	is, ok := Boolean(in.Text())
	if !ok {
		in.wrong = true
		is, _ = Boolean(in.byDefault)
	}
	return is
}

func (in *input) Positive(bits int) int {
	n, ok := number(in.Text(), bits)
	if !ok || n == 0 {
		in.wrong = true
		n, _ = number(in.byDefault, bits)
	}
	return int(n)
}

func (in *input) Size() uint64 { return in.limit(Size) }
func (in *input) Rate() uint64 { return in.limit(Rate) }

func (in *input) limit(parse func(string) (uint64, bool)) uint64 {
	bytes, ok := parse(in.Text())
	if !ok {
		in.wrong = true
		return 0
	}
	return bytes
}

func (in *input) Choice(of ...string) string {
	if w := word(in.Text()); slices.Contains(of, w) {
		return w
	}
	in.wrong = true
	return of[0]
}

func (in *input) Mode(off, cautious string, others ...string) string {
	switch is, ok := Boolean(in.Text()); {
	case is:
		return cautious
	case ok || word(in.Text()) == "none":
		return off
	}
	return in.Choice(append([]string{off, cautious}, others...)...)
}
