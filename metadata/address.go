package metadata

import "time"

// AddressAgent is the name under which the binary is the agent of a virtual IP.
const AddressAgent = "pgsqlms-ip"

// The parameters of that agent. They have the names of IPaddr2's, so that either can take the other's place.
const (
	AddressIP   = "ip"
	AddressBits = "cidr_netmask"
)

// The actions by which Pacemaker adds the address to its next node before it stops it on the last one.
const (
	MigrateTo   = "migrate_to"
	MigrateFrom = "migrate_from"
)

// AddressXML renders the meta-data of that agent.
func AddressXML(version string) string {
	const timeout = 20 * time.Second
	return resourceAgent{
		name: AddressAgent, short: "A virtual IPv4 or IPv6 address",
		long: "Adds an address to the Ethernet interface that is in its network, and announces it to the neighbors " +
			"five times. An IPv6 address is added without duplicate address detection, and is not preferred as a " +
			"source address. For any other setup, use ocf:heartbeat:IPaddr2.",
		parameters: []Parameter{
			{Name: AddressIP, Type: TypeString, Unique: true, Required: true, Short: "The address",
				Long: "An unused IPv4 or IPv6 address in a network that the node is on."},
			{Name: AddressBits, Type: TypeString, Short: "The prefix length", Long: "The prefix of the address's " +
				"network, as in 24 or 255.255.255.0. It can be left out: the address always gets the network's " +
				"prefix. A value that differs fails the validation, and a start warns of it."},
		},
		actions: []Action{
			{Name: Start, Timeout: timeout}, {Name: Stop, Timeout: timeout},
			{Name: Monitor, Timeout: timeout, Interval: 10 * time.Second},
			{Name: MigrateTo, Timeout: timeout}, {Name: MigrateFrom, Timeout: timeout},
			{Name: MetaData, Timeout: 5 * time.Second}, {Name: ValidateAll, Timeout: 5 * time.Second},
		},
	}.xml(version)
}
