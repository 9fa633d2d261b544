// Package score is the only writer of promotion scores.
package score
