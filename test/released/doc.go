// Package released tests that the newest program keeps what was released: names, the values of JSON fields, and the
// reading of stored formats. testdata has what the releases had and wrote, so no test here needs the git history.
//
// The samples of formats without an exported reader are tested in stored_test.go of internal/commands/setup,
// internal/commands/setup/leave and internal/pg/newdata, and in internal/commands/setup/pcs and
// internal/commands/shared/seniority.
package released
