# A tag such as v0.2.0 makes a draft of a release, with the archives of .ci/release.
name: release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - name: Compare the tag with Cargo.toml
        run: |
          version=$(cargo metadata --format-version 1 --no-deps | jq -r '.packages[0].version')
          if [[ $GITHUB_REF_NAME != "v$version" ]]; then
            echo "::error::the tag is $GITHUB_REF_NAME, but Cargo.toml has version $version"
            exit 1
          fi
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - name: Prepare the test of the archives
        run: |
          sudo apt-get update
          sudo apt-get install --yes --no-install-recommends qemu-user-static
          # The test enters its root file system through a user namespace.
          sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      - run: .ci/release
      - uses: actions/upload-artifact@v4
        with:
          name: archives
          path: target/archives
          if-no-files-found: error

  # Its own job, so that no build script of a dependency runs with the right to write.
  draft:
    needs: build
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v5
        with:
          name: archives
      - run: gh release create "$GITHUB_REF_NAME" --draft --verify-tag --notes "See CHANGELOG.md." ./*.tar.gz SHA256SUMS
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
