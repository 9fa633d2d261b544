# Runs the parts of "make test-release", and a seventh of the other parts: each of those runs once a week.
name: Nightly

on:
  schedule:
    - cron: "17 1 * * *"
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}

defaults:
  run:
    shell: bash

jobs:
  parts:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    container: golang:1.27-bookworm
    outputs:
      names: ${{ steps.list.outputs.names }}
      json: ${{ steps.list.outputs.json }}
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - id: list
        run: |
          names=$(tools/test-parts.sh night "$(date -u +%u)")
          echo "names=$(paste -sd ' ' <<<"$names")" >>"$GITHUB_OUTPUT"
          echo "json=[$(sed 's/.*/"&"/' <<<"$names" | paste -sd ,)]" >>"$GITHUB_OUTPUT"

  # GitHub ends a job after six hours, so each part is a job of its own.
  test:
    needs: parts
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.parts.outputs.json) }}
    runs-on: ubuntu-24.04
    container: # as in ci.yml
      image: golang:1.27-bookworm
      options: --privileged --init
      volumes:
        - /var/lib/pgsqlms-lab
        - /var/cache/pgsqlms-lab
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0
          persist-credentials: false
      - if: matrix.part == 'unit'
        run: apt-get update && apt-get install -y --no-install-recommends systemd bash-completion zsh fish
      - if: matrix.part == 'matrix-arm64'
        run: apt-get update && apt-get install -y --no-install-recommends qemu-user
      - if: startsWith(matrix.part, 'matrix-postgresql-')
        uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: .ci/run test-some PARTS=${{ matrix.part }}
        timeout-minutes: 345 # leaves time to save the log
      - if: always()
        uses: actions/upload-artifact@v4
        with:
          name: ${{ matrix.part }}
          overwrite: true
          path: |
            test-out
            matrix-out
            **/testdata/fuzz

  table:
    needs: [parts, test]
    if: ${{ !cancelled() }}
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    container: golang:1.27-bookworm
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v4
        with:
          merge-multiple: true
      - run: .ci/run --silent test-results PARTS="$NAMES" | sed 's/^/    /' | tee "$GITHUB_STEP_SUMMARY"
        env:
          NAMES: ${{ needs.parts.outputs.names }}
