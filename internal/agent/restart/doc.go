// Package restart is the agent's side of `pgsqlms restart`.
//
// Monitors publish what the next start of PostgreSQL would change, so that the command can plan from any node. A
// setting such as max_connections can be lowered only by starting the primary as a primary: a standby does not start
// with less than its primary had, and Pacemaker starts every instance as a standby. So the command requests that
// restart by a private attribute, and the primary's monitor launches a background process that restarts the server in
// place. The same restarts a primary whose place no other node may take, or only with a loss of data.
//
// The package owns State and the private attribute next-start, and consumes the private attribute restart.
package restart
