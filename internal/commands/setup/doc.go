// Package setup brings a node's PostgreSQL under Pacemaker: Init for the first node, and Join for each other one.
// The packages adopt and leave plan their commands with the same Planner.
//
// All of them only look and return a plan. Its steps are those that are still missing, found from the machine and the
// CIB, so that another run continues an interrupted one and then has nothing left to do. The caller shows the plan and
// runs the steps.
//
// The step that lets Pacemaker start the instance comes after all that prepares it. Files of PostgreSQL are read and
// written as its system user.
//
// So no progress is stored. Three files hold what cannot be found afresh. One says which data is being written to the
// data directory, since half a clone looks like a damaged database. One marks a clone that has not passed the
// comparison with the primary. The third is a copy of the blocks, which a template may overwrite.
package setup
