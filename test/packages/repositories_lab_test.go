//go:build lab

package packages

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/test/lab"
)

// withRepository runs a script on a machine that has signed the built packages in /tmp/repo with a throwaway key.
func withRepository(t *testing.T, script string) string {
	t.Helper()
	tool, err := filepath.Abs("../../tools/repositories.sh")
	require.NoError(t, err)
	return runIn(t, lab.Sandbox{
		More: []string{"gnupg", "createrepo-c", "dnf"},
		Binds: []lab.Bind{
			{Host: deb(t), Inside: "/deb"}, {Host: rpm(t), Inside: "/rpm"}, {Host: tool, Inside: "/repositories.sh"},
		},
	}, shell+`
		export KEY=throwaway SOURCE_DATE_EPOCH=1000000000
		gpg --quiet --batch --passphrase '' --quick-generate-key $KEY rsa2048 sign
		mkdir repo
		cp /deb repo/pgsqlms_1.deb
		cp /rpm repo/pgsqlms-1.rpm
		/repositories.sh repo
		`+script)
}

// The commands are those of docs/install.md.
func TestAptInstallsAndUpgradesFromTheRepository(t *testing.T) {
	out := withRepository(t, `
		rm -rf /etc/apt/sources.list /etc/apt/sources.list.d/*
		echo 'deb [signed-by=/etc/apt/keyrings/pgsqlms.asc] file:/tmp/repo ./' >/etc/apt/sources.list.d/pgsqlms.list
		if apt-get -qq update 2>/dev/null; then echo "accepted without the key"; fi
		install -D -m 644 repo/signing-key.asc /etc/apt/keyrings/pgsqlms.asc
		apt-get -qq update
		apt-get -qq -y upgrade
		dpkg-query -W -f '${Package} after an upgrade: ${Status}\n' resource-agents-paf
		apt-get -qq -y install pgsqlms
		first=$(dpkg-query -W -f '${Version}' pgsqlms)

		rm repo/pgsqlms_1.deb
		newer /deb repo/pgsqlms_2.deb
		SOURCE_DATE_EPOCH=1000000001 /repositories.sh repo
		apt-get -qq update
		apt-get -qq -y upgrade
		dpkg --compare-versions "$(dpkg-query -W -f '${Version}' pgsqlms)" gt "$first"
		(cd repo; gpg --verify SHA256SUMS.asc SHA256SUMS; sha256sum --check SHA256SUMS)
		KEY=another /repositories.sh --check || true`)
	require.NotContains(t, out, "accepted without the key")
	require.Contains(t, out, "resource-agents-paf after an upgrade: install ok installed\n")
	require.Contains(t, out, "KEY=another names 0 secret keys")
}

func TestDnfReplacesPAFOnlyWhenAsked(t *testing.T) {
	out := withRepository(t, packPAFAsRpm+`
		printf '%s\n' 'Name: system' 'Version: 1' 'Release: 1' 'Summary: s' 'License: l' 'BuildArch: noarch' \
			'Provides: pacemaker-cli = 2.1.5, resource-agents, /bin/sh' %description d %files >system.spec
		rpmbuild --quiet -bb --define '_rpmdir /tmp' system.spec
		mkdir -p root/etc/yum.repos.d
		printf '%s\n' [pgsqlms] name=pgsqlms baseurl=file:///tmp/repo gpgkey=file:///tmp/repo/signing-key.asc \
			gpgcheck=1 repo_gpgcheck=1 >root/etc/yum.repos.d/pgsqlms.repo
		dnf() { command dnf -q -y --installroot /tmp/root --releasever 9 --setopt tsflags=noscripts "$@"; }
		installed() { echo "after $1:" $(dnf repoquery --installed --qf '%{name}'); }
		dnf install noarch/*.rpm
		dnf upgrade
		installed upgrade
		dnf install pgsqlms || installed install
		dnf swap resource-agents-paf pgsqlms
		installed swap
		dnf swap pgsqlms noarch/resource-agents-paf-*.rpm
		installed 'the way back'`)
	require.Contains(t, out, "after upgrade: resource-agents-paf system\n")
	require.Contains(t, out, "after install: resource-agents-paf system\n")
	require.Contains(t, out, "after swap: pgsqlms system\n")
	require.Contains(t, out, "after the way back: resource-agents-paf system\n")
}
