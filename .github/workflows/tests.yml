# This workflow has never run on GitHub. It has been checked with actionlint, and its commands for Linux were tried in a
# minimal Debian 12.
name: tests

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 19 * * *"
  workflow_call:

permissions:
  contents: read

jobs:
  # The scripts take their tools and the libraries for Java from Debian 12. .ci/release runs each night, and for a tag.
  linux:
    strategy:
      fail-fast: false
      matrix:
        checks: >-
          ${{ fromJSON((github.event_name == 'schedule' || github.ref_type == 'tag')
          && '["run", "release --without machines,image,chart"]' || '["run"]') }}
    runs-on: ubuntu-24.04
    container:
      image: debian:12
      options: --init
    timeout-minutes: 180
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends ca-certificates curl git libicu72 sudo
      - uses: actions/checkout@v6
        with:
          # The scripts look for what has changed, and build the servers of earlier releases.
          fetch-depth: 0
      - uses: ./.github/actions/tools
      # The tests and their servers run as an ordinary user. The scripts use sudo only to install packages.
      - run: |
          useradd --create-home tester
          echo 'tester ALL=(ALL) NOPASSWD: ALL' > /etc/sudoers.d/tester
          chown -R tester .
      - run: >-
          setpriv --reuid tester --regid tester --init-groups
          env --unset MAMBA_ROOT_PREFIX HOME=/home/tester bash .ci/${{ matrix.checks }}
        env:
          CI_BASE: ${{ github.event.pull_request.base.sha || github.event.before }}

  # These steps mount file systems and make namespaces, which an ordinary container forbids.
  privileged:
    if: github.event_name == 'schedule' || github.ref_type == 'tag'
    runs-on: ubuntu-24.04
    container:
      image: debian:12
      options: --init --privileged --cgroupns host
    timeout-minutes: 60
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends ca-certificates curl git libicu72
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0
      - uses: ./.github/actions/tools
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      # The pods of the chart are not root, and Ubuntu's kernel would deny them their namespaces.
      - run: echo 0 > /proc/sys/kernel/apparmor_restrict_unprivileged_userns
      - run: bash .ci/release machines chart

  image:
    if: github.event_name == 'schedule' || github.ref_type == 'tag'
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v6
      - run: bash .ci/release image

  others:
    strategy:
      fail-fast: false
      matrix:
        os: [macos-26, windows-2025]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-dotnet@v5
        with:
          dotnet-version: 10.0.x
      - run: dotnet test
