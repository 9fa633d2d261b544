// Package diverge decides whether this node's WAL has diverged from the cluster's timelines. It publishes a divergence in the private
// attributes "diverged" and "alone", and starts a repair. It also keeps a standby from following a primary that has been replaced.
//
// Verdict is the one pure function that decides. Each Occasion has its rule, and Judge.decide fetches the facts that the rule needs,
// one at a time.
package diverge
