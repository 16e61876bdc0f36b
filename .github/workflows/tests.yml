# This workflow has never run on GitHub. It has only been checked with actionlint.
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
        script: ${{ fromJSON((github.event_name == 'schedule' || github.ref_type == 'tag') && '["run", "release"]' || '["run"]') }}
    runs-on: ubuntu-24.04
    container:
      image: buildpack-deps:bookworm
      options: --init
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v6
        with:
          # The scripts look for what has changed, and build the servers of earlier releases.
          fetch-depth: 0
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/setup-dotnet@v5
        with:
          dotnet-version: 10.0.x
      # Debian 12's Node.js is too old for ESLint.
      - uses: actions/setup-node@v6
        with:
          node-version: 24
      - run: bash .ci/${{ matrix.script }}
        env:
          CI_BASE: ${{ github.event.pull_request.base.sha || github.event.before }}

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
