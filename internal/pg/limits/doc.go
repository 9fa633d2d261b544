// Package limits gives a postmaster the OOM score and the resource limits that PostgreSQL's own service would give it.
//
// A postmaster that the agent launches runs in Pacemaker's service, and would inherit both from there. The values come
// from the unit of the distribution's package, with the administrator's drop-ins. They are read at each launch, so a
// change needs only a restart of PostgreSQL. What cannot be read or applied is reported, and never keeps the server
// from starting.
package limits
