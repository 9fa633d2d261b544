package metadata

import "fmt"

// FenceAgentXML renders the meta-data of this program as a fence agent of that name.
func FenceAgentXML(name string) string {
	return fmt.Sprintf(`<?xml version="1.0"?>
<resource-agent name="%s" shortdesc="Confirms that a lost PostgreSQL primary serves no client">
  <longdesc>This agent resets no node. It succeeds only for the node of a pgsqlms primary whose lease has run out, and
only while the votes of the standbys protect every commit. The watchdog must be the next level of fencing. "pgsqlms
init" and "pgsqlms join" create the device and the levels.</longdesc>
  <parameters>
    <parameter name="action">
      <getopt mixed="-o ACTION"/>
      <content type="string" default="reboot"/>
      <shortdesc lang="en">The action</shortdesc>
    </parameter>
    <parameter name="port">
      <content type="string"/>
      <shortdesc lang="en">The name of the node; Pacemaker sets it</shortdesc>
    </parameter>
  </parameters>
  <actions>
    <action name="reboot"/>
    <action name="off"/>
    <action name="monitor"/>
    <action name="validate-all"/>
    <action name="metadata"/>
  </actions>
</resource-agent>
`, name)
}
