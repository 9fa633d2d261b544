package blocks

import (
	"io/fs"
	"net/netip"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg/conftext"
	"pgsqlms/internal/pg/settings"
)

type texts map[string]string

func (t texts) List(string) ([]string, error) { return nil, fs.ErrNotExist }

func (t texts) Read(path string) (string, error) {
	if text, found := t[path]; found {
		return text, nil
	}
	return "", fs.ErrNotExist
}

var roots = conftext.Roots{Config: "/c", HBA: "/h"}

const (
	ownConninfo = "host=n2,n3 user=r application_name=n1"
	template    = "listen_addresses = '10.0.0.1'\n"
)

func blockWith(conninfo string) string {
	return conftext.Cluster.Text([]string{
		"listen_addresses = '*'", "wal_keep_size = '1GB' # why", "primary_conninfo = '" + conninfo + "'",
	})
}

func renewed(t *testing.T, last Copy, config, rules string) Copy {
	next, err := last.Renewed(texts{"/c": config, "/h": rules}, roots, "n1")
	require.NoError(t, err)
	return next
}

func standIns(t *testing.T, last Copy, config string, present settings.List) settings.List {
	f, err := readConfig(texts{"/c": config}, roots)
	require.NoError(t, err)
	return last.standIns(f, present, "n1")
}

func TestStandIns(t *testing.T) {
	last := renewed(t, Copy{}, template+blockWith(ownConninfo), "")
	all := settings.List{"listen_addresses": "*", "wal_keep_size": "1GB", conninfoSetting: ownConninfo}
	for name, c := range map[string]struct {
		config string
		want   settings.List
	}{
		"the block is there":           {template + blockWith(ownConninfo), settings.List{}},
		"an empty file":                {"", all},
		"a value that was overridden":  {template, all},
		"a new value":                  {template + "wal_keep_size = 4GB", all.With(nil, "wal_keep_size")},
		"another address":              {"listen_addresses = '10.0.0.1,10.0.0.9'", all.With(nil, "listen_addresses")},
		"the lines were moved":         {template + "primary_conninfo = 'application_name=n1'", settings.List{"wal_keep_size": "1GB"}},
		"the block of another node":    {blockWith("application_name=n2"), settings.List{conninfoSetting: ownConninfo}},
		"a block without the conninfo": {conftext.Without(blockWith(""), conninfoSetting), settings.List{conninfoSetting: ownConninfo}},
		"the values of a single server": {
			"listen_addresses = 'localhost, ::1'\nhot_standby = False\nwal_level = minimal\nmax_wal_senders = 0\nprimary_conninfo = ''",
			all.With(settings.List{"hot_standby": "on", "wal_level": "replica", "max_wal_senders": "10"}),
		},
	} {
		assert.Equal(t, c.want, standIns(t, last, c.config, nil), name)
		assert.Equal(t, c.want, standIns(t, last, c.config, all), "%s, after a loss", name)
		assert.Equal(t, last, renewed(t, last, c.config, ""), name)
	}
}

func TestAStandInKeepsItsHostsUnlessItIsAnotherNodes(t *testing.T) {
	last := renewed(t, Copy{}, blockWith(ownConninfo), "")
	const reordered = "host=n3,n2 application_name=n1"
	for present, want := range map[string]string{reordered: reordered, "host=n1 application_name=n2": ownConninfo} {
		assert.Equal(t, want, standIns(t, last, "", settings.List{conninfoSetting: present})[conninfoSetting])
	}
}

// Its files and stand-ins are those of a primary without the block, so join has found these settings to be right.
func TestANewNodeKeepsTheStandInsThatItsBlockLacks(t *testing.T) {
	config := conftext.Without(blockWith(ownConninfo), "listen_addresses")
	present := settings.List{"listen_addresses": "*"}
	assert.Equal(t, present, standIns(t, renewed(t, Copy{}, config, ""), config, present))
}

func TestAStandInHasNoPassword(t *testing.T) {
	last := renewed(t, Copy{}, blockWith(ownConninfo+" password=made-up"), "")
	conninfo := standIns(t, last, "", nil)[conninfoSetting]
	assert.True(t, isFor("n1", conninfo))
	assert.NotContains(t, conninfo, "made-up")
}

func TestTheCopyFollowsAnEditOfTheBlock(t *testing.T) {
	last := renewed(t, Copy{}, blockWith(ownConninfo), "")
	last = renewed(t, last, conftext.Without(blockWith(ownConninfo+" sslmode=require"), "wal_keep_size"), "")
	assert.Equal(t, settings.List{"listen_addresses": "*", conninfoSetting: ownConninfo + " sslmode=require"},
		standIns(t, last, "", nil))
}

func TestLostRules(t *testing.T) {
	const (
		local       = "local all all peer\n"
		replication = "host replication pgsqlms_replicator samenet scram-sha-256"
		queries     = "host postgres pgsqlms_replicator samenet scram-sha-256"
		named       = "hostssl replication,postgres pgsqlms_replicator 10.0.0.0/24 cert\n"
		broad       = "host replication all 10.0.0.0/24 md5\nhost all all 10.0.0.0/24 md5\n"
		rejecting   = "host replication pgsqlms_replicator all reject\n"
		narrower    = "hostssl all all 10.1.2.0/24 cert\n"
	)
	nodes := conftext.Cluster.Text([]string{replication, queries})
	clients := conftext.Clients.Text([]string{"host all all 10.1.0.0/16 scram-sha-256"})
	tls := conftext.WithTLSRules("", []conftext.TLSRule{
		{Database: "replication", Role: "pgsqlms_replicator", From: netip.MustParseAddr("10.0.0.2")},
	})
	network := Nodes{Others: []string{"n2"}, Of: map[string][]netip.Addr{"n2": {netip.MustParseAddr("10.0.0.2")}}}
	const asItIs = ""
	for name, c := range map[string]struct{ before, text, want string }{
		"both blocks are lost":           {local, local, nodes + local + clients},
		"the demand for TLS is left":     {local, tls + local, tls + nodes + local + clients},
		"one rule is lost":               {local, conftext.Cluster.Text([]string{queries}) + clients, nodes + clients},
		"a rule is commented out":        {local, strings.Replace(nodes, "host repl", "#host repl", 1), asItIs},
		"a rule is made to reject":       {local, strings.Replace(nodes, "scram-sha-256", "reject", 1), asItIs},
		"the clients' block is deleted":  {local, nodes + local, asItIs},
		"the rules are sorted":           {local, conftext.Cluster.Text(nil) + local + replication + "\n", asItIs},
		"new rules admit the nodes":      {local, broad, asItIs},
		"a new rule rejects them":        {local, rejecting, asItIs},
		"their own rule was there first": {named, named, asItIs},
		"the block overrode the rules":   {broad + rejecting, broad + rejecting, nodes + broad + rejecting + clients},
		"a new rule narrows the clients": {local, narrower, nodes + narrower},
	} {
		last, got := renewed(t, Copy{}, "", nodes+c.before+clients).RulesCopy, asItIs
		outside, err := RulesOutside(texts{"/h": c.text}, roots)
		require.NoError(t, err)
		if last.isLostIn(c.text) && !last.IsReplacedBy(outside, network) {
			got, err = last.restoredIn(c.text, outside)
			require.NoError(t, err)
		}
		assert.Equal(t, c.want, got, name)
	}
}

func TestAStandInOpensNoOtherNetwork(t *testing.T) {
	block := conftext.Without(blockWith(ownConninfo), listenSetting)
	last := renewed(t, Copy{}, template+block, "")
	assert.Equal(t, "10.0.0.1", standIns(t, last, "", nil)[listenSetting])
	assert.Equal(t, "localhost,n1", standIns(t, renewed(t, Copy{}, block, ""), "", nil)[listenSetting])

	last = renewed(t, Copy{}, strings.Replace(blockWith(ownConninfo), "*", "10.0.0.1", 1), "")
	ofAnother := strings.Replace(blockWith("application_name=n2"), "*", "10.0.0.2", 1)
	assert.Equal(t, "10.0.0.1", standIns(t, last, ofAnother, nil)[listenSetting])
}
