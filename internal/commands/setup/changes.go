package setup

import (
	"path/filepath"

	"pgsqlms/internal/commands/setup/plan"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg/follow"
	"pgsqlms/internal/store/recordfile"
)

// renewChanges replaces this node's log of the changes of the configuration, which may be another cluster's.
func (p *joinPlanner) renewChanges() error {
	announced := p.CIB.Properties[crm.ChangesProperty(p.Resource)]
	if p.o.FromBackup { // its postgresql.auto.conf may lack any change
		announced = ""
	}
	file := plan.FileEdit("", filepath.Join(p.Root, recordfile.Changes(nil, p.Resource)), follow.OfClone(announced))
	file.Mode = 0o600
	return p.Apply(file)
}
