// Package judge decides what a monitor reports of an instance that does not answer.
package judge
