name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    container:
      # Debian 12 with Go, make and git. Its steps run as root.
      image: golang:1.27-bookworm
      # The lab creates namespaces, mounts and cgroups. The init reaps the processes that tests orphan.
      options: --privileged --init
      # Each node's root is an overlay, whose directories cannot be on the container's own overlay.
      volumes:
        - /var/lib/pgsqlms-lab
        - /var/cache/pgsqlms-lab
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0 # the test of the upgrade builds 0.5.0 from the history
          persist-credentials: false
      - run: .ci/run
