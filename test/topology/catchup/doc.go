// Package catchup tests in the lab that the right node is promoted although another one has more WAL.
package catchup
