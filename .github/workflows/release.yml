# Builds the packages and the signed repositories of a tag, as an artifact of the run. It publishes nothing.
# The secret RELEASE_KEY is a secret key of gpg without a passphrase, in ASCII armor.
name: Release

on:
  push:
    tags: ["v[0-9]*"]

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  release:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    container: golang:1.27-bookworm
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0 # the version counts commits
          persist-credentials: false
      - run: apt-get update && apt-get install -y --no-install-recommends gnupg rpm createrepo-c
      - name: The tag must be that of the version's commit
        run: |
          version=$(git config --global safe.directory "$PWD" && tools/version.sh)
          [ "v${version/\~/-}" = "$GITHUB_REF_NAME" ] || { echo "$GITHUB_REF_NAME builds as $version" >&2; exit 1; }
      - run: .ci/run release
      - name: Sign, in a step that runs no code of other projects
        env:
          RELEASE_KEY: ${{ secrets.RELEASE_KEY }}
        run: |
          gpg --batch --import <<<"$RELEASE_KEY"
          unset RELEASE_KEY
          key=$(gpg --with-colons --list-secret-keys | awk -F : '$1 == "fpr" && !seen++ { print $10 }')
          epoch=$(tools/version.sh --time)
          KEY=${key:?RELEASE_KEY has no secret key} SOURCE_DATE_EPOCH=$epoch tools/repositories.sh dist
      - uses: actions/upload-artifact@v4
        with:
          name: pgsqlms-${{ github.ref_name }}
          path: dist
