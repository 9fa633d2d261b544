# The deb and the rpm, for tools/packages.sh: it sets VERSION, MAINTAINER, GOARCH and STAGE, the directory with what was built.
name: pgsqlms
arch: ${GOARCH}
platform: linux
version: ${VERSION}
version_schema: none # put in order by tools/version.sh already
section: admin
priority: optional
maintainer: ${MAINTAINER}
license: PostgreSQL
description: |-
  PostgreSQL streaming replication as a resource of Pacemaker
  A resource agent with which Pacemaker runs one PostgreSQL primary and any number of standbys, and promotes no node that
  lacks what another one still holds. It takes the place of PAF's agent of the same name, with the same parameters.
  "pgsqlms --help" says where to report a bug.

# It enforces the primary's lease. Without it, a failover waits for the watchdog.
recommends: [nftables]

contents:
  - src: ${STAGE}/pgsqlms
    dst: /usr/lib/ocf/resource.d/heartbeat/pgsqlms
    file_info: {mode: 0755}
    expand: true
  - src: ../lib/ocf/resource.d/heartbeat/pgsqlms
    dst: /usr/sbin/pgsqlms
    type: symlink
  - src: ../lib/ocf/resource.d/heartbeat/pgsqlms
    dst: /usr/sbin/fence_pgsqlms
    type: symlink
  - src: ${STAGE}/completions/pgsqlms.bash
    dst: /usr/share/bash-completion/completions/pgsqlms
    file_info: {mode: 0644}
    expand: true
  - src: ${STAGE}/completions/pgsqlms.zsh
    dst: /usr/share/zsh/vendor-completions/_pgsqlms
    packager: deb
    file_info: {mode: 0644}
    expand: true
  - src: ${STAGE}/completions/pgsqlms.zsh
    dst: /usr/share/zsh/site-functions/_pgsqlms
    packager: rpm
    file_info: {mode: 0644}
    expand: true
  - src: ${STAGE}/completions/pgsqlms.fish
    dst: /usr/share/fish/vendor_completions.d/pgsqlms.fish
    file_info: {mode: 0644}
    expand: true
  - src: packaging/pgsqlms.logrotate
    dst: /etc/logrotate.d/pgsqlms
    type: config|noreplace
    file_info: {mode: 0644}
  # Not pgsqlms.conf, which the administrator may have written: dpkg would stop and ask about that file.
  - src: packaging/pgsqlms-needrestart.conf
    dst: /etc/needrestart/conf.d/10-pgsqlms.conf
    type: config|noreplace
    file_info: {mode: 0644}
  - src: packaging/pgsqlms-http.socket
    dst: /usr/lib/systemd/system/pgsqlms-http.socket
    file_info: {mode: 0644}
  - src: packaging/pgsqlms-http.service
    dst: /usr/lib/systemd/system/pgsqlms-http.service
    file_info: {mode: 0644}
  - src: packaging/pgsqlms-http@.service
    dst: /usr/lib/systemd/system/pgsqlms-http@.service
    file_info: {mode: 0644}
  - src: packaging/pgsqlms-http-source.socket
    dst: /usr/lib/systemd/system/pgsqlms-http-source.socket
    file_info: {mode: 0644}
  - src: packaging/pgsqlms-http-source.service
    dst: /usr/lib/systemd/system/pgsqlms-http-source.service
    file_info: {mode: 0644}
  - src: packaging/pgsqlms-check.service
    dst: /usr/lib/systemd/system/pgsqlms-check.service
    file_info: {mode: 0644}
  - src: packaging/pgsqlms-check.timer
    dst: /usr/lib/systemd/system/pgsqlms-check.timer
    file_info: {mode: 0644}
  - src: packaging/pgsqlms-watchdog-test.service
    dst: /usr/lib/systemd/system/pgsqlms-watchdog-test.service
    file_info: {mode: 0644}
  - src: packaging/pgsqlms-pacemaker.conf
    dst: /usr/lib/systemd/system/pacemaker.service.d/10-pgsqlms.conf
    file_info: {mode: 0644}
  - src: packaging/pgsqlms-pacemaker.conf
    dst: /usr/lib/systemd/system/pacemaker_remote.service.d/10-pgsqlms.conf
    file_info: {mode: 0644}
  - src: packaging/pgsqlms-grafana.json
    dst: /usr/share/doc/pgsqlms/grafana.json
    file_info: {mode: 0644}
  - src: ${STAGE}/man/ocf_heartbeat_pgsqlms.7.gz
    dst: /usr/share/man/man7/ocf_heartbeat_pgsqlms.7.gz
    file_info: {mode: 0644}
    expand: true
  - src: ${STAGE}/man/pgsqlms.8.gz
    dst: /usr/share/man/man8/pgsqlms.8.gz
    file_info: {mode: 0644}
    expand: true
  - src: ${STAGE}/doc
    dst: /usr/share/doc/pgsqlms
    type: tree
    expand: true
  # The license, and those of the modules that are linked into the binary: their authors ask for it.
  - src: ${STAGE}/copyright
    dst: /usr/share/doc/pgsqlms/copyright
    packager: deb
    file_info: {mode: 0644}
    expand: true
  - src: ${STAGE}/copyright
    dst: /usr/share/licenses/pgsqlms/LICENSE
    packager: rpm
    type: license
    file_info: {mode: 0644}
    expand: true
  - dst: /usr/share/licenses/pgsqlms
    packager: rpm
    type: dir
    file_info: {mode: 0755}

scripts:
  postinstall: packaging/postinstall.sh
  preremove: packaging/preremove.sh
  postremove: packaging/postremove.sh

overrides:
  deb:
    # Pacemaker's tools, and resource-agents for /run/resource-agents and IPaddr2.
    depends: ["pacemaker (>= 1.1.13) | pacemaker-remote (>= 1.1.13)", pacemaker-cli-utils, "resource-agents | resource-agents-base"]
    conflicts: [resource-agents-paf]
    replaces: [resource-agents-paf]
    provides: [resource-agents-paf]
  rpm:
    depends: ["pacemaker-cli >= 1.1.13", resource-agents]
    # No Obsoletes, with which a routine "dnf upgrade" would replace PAF in a running cluster.
    conflicts: [resource-agents-paf]
    provides: [resource-agents-paf]

deb:
  compression: gzip # any dpkg reads it, also on a machine without xz

rpm:
  group: Applications/Databases
  summary: PostgreSQL streaming replication as a resource of Pacemaker
  buildhost: localhost
  compression: gzip
