// Package pattern provides regular expressions that are compiled on first use. Pacemaker runs the agent every second
// for each instance, and a monitor uses almost none of its expressions: compiling them all took a tenth of its CPU
// time.
package pattern

import (
	"regexp"
	"sync"
)

// Pattern is a lazily compiled regexp.Regexp.
type Pattern struct {
	compiled func() *regexp.Regexp
}

// New returns a Pattern without compiling it. An invalid expression panics on first use.
func New(expression string) *Pattern {
	return &Pattern{sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(expression) })}
}

// MatchString calls regexp.Regexp.MatchString.
func (p *Pattern) MatchString(s string) bool { return p.compiled().MatchString(s) }

// FindStringSubmatch calls regexp.Regexp.FindStringSubmatch.
func (p *Pattern) FindStringSubmatch(s string) []string { return p.compiled().FindStringSubmatch(s) }

// ReplaceAllString calls regexp.Regexp.ReplaceAllString.
func (p *Pattern) ReplaceAllString(s, with string) string {
	return p.compiled().ReplaceAllString(s, with)
}

// FindAllString returns all matches.
func (p *Pattern) FindAllString(s string) []string { return p.compiled().FindAllString(s, -1) }

// FindAllStringIndex returns where each match begins and ends.
func (p *Pattern) FindAllStringIndex(s string) [][]int { return p.compiled().FindAllStringIndex(s, -1) }

// Split returns the texts before, between and after the matches.
func (p *Pattern) Split(s string) []string { return p.compiled().Split(s, -1) }
