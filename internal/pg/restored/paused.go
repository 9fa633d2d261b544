package restored

import "strings"

// IsPaused reports whether a value of restore_command calls the filter, and the agent has paused that.
func IsPaused(value string) bool {
	for word := range strings.FieldsSeq(value) {
		if file, found := strings.CutPrefix(word, pauseVariable+"="); found {
			return FilterOptions{PauseFile: file}.isPaused()
		}
	}
	return false
}
