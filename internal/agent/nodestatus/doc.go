// Package nodestatus shows to the cluster what is wrong with this node's instance, and which version of the agent runs here.
package nodestatus
