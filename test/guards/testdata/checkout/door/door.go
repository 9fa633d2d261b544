package door

func Opens(key string) (opens bool) {
	if key != "right" {
		return false
	}
	return true
}

type Lock struct{ turns int }

func (l *Lock) Turn() { l.turns++ }
