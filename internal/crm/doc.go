// Package crm runs the tools of Pacemaker and Corosync, and parses their output: attrd_updater for node attributes and
// promotion scores, crm_node for names and members, crm_mon and cibadmin for status and configuration. Each call is one
// short process, bounded by its context.
//
// Attributes go through attrd_updater, not crm_attribute. It has the same options in every Pacemaker from 1.1 to 3.0,
// and talks only to attrd, so it reads what was just written. crm_attribute reads the CIB, which may lag.
package crm
