// Package peers answers what Pacemaker knows of the other nodes.
package peers
