// Package rejoin implements pgsqlms rejoin, and the process that runs a rejoin as an automatic repair (repair.go).
// Package assess has the facts and checks, and package repair the rules for that process.
package rejoin
