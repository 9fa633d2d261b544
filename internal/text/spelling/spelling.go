// Package spelling finds the word that a person has probably meant.
package spelling

// Closest returns the first of the known words that is closest to name, if the difference could be a typo; otherwise
// "".
func Closest(name string, known []string) (similar string) {
	least := min(3, len(name)/2)
	for _, word := range known {
		if d := edits(name, word); d < least {
			similar, least = word, d
		}
	}
	return similar
}

// edits returns the edit distance between two words.
func edits(a, b string) int {
	row := make([]int, len(b)+1)
	for n := range row {
		row[n] = n
	}
	for i := range len(a) {
		diagonal := row[0]
		row[0] = i + 1
		for n := range len(b) {
			if a[i] != b[n] {
				diagonal++
			}
			diagonal, row[n+1] = row[n+1], min(diagonal, row[n]+1, row[n+1]+1)
		}
	}
	return row[len(b)]
}
