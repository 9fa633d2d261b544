// Package journal has what the agent notes of its own actions, on its node and in the CIB.
//
// The agent takes part in every start, stop, promotion, demotion and notification. It writes what it did, and what it
// knew then, to a journal on its node, one Entry per line; see Path and Note. Package rolechanges interprets them.
package journal
