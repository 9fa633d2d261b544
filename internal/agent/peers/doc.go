// Package peers queries what Pacemaker knows about the other nodes. It keeps no state.
package peers
