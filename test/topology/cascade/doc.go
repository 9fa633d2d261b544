// Package cascade tests cascading standbys in the lab.
package cascade
