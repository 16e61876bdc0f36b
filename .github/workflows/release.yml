# Builds all files for a tag such as v0.8.0, and puts them into a draft of a release. It publishes to no registry.
# This workflow has never run on GitHub. It has only been checked with actionlint.
name: release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

env:
  RELEASE_TAG: ${{ github.ref_name }}

jobs:
  tests:
    uses: ./.github/workflows/tests.yml

  build:
    strategy:
      matrix:
        # A native file needs at least the C library that it was built with, so Linux builds in an old container.
        include:
          - {os: ubuntu-24.04, container: "buildpack-deps:jammy", parts: binary debian}
          - {os: ubuntu-24.04-arm, container: "buildpack-deps:jammy", parts: binary debian}
          - {os: macos-26, parts: binary}
          - {os: windows-2025, parts: binary}
          - {os: ubuntu-24.04, parts: image nuget jars chart}
    runs-on: ${{ matrix.os }}
    container: ${{ matrix.container }}
    timeout-minutes: 45
    steps:
      - if: matrix.container
        run: apt-get update -qq && apt-get install -y -qq clang
      - uses: actions/checkout@v6
      - uses: actions/setup-dotnet@v5
        with:
          dotnet-version: 10.0.x
      - run: bash .ci/package ${{ matrix.parts }}
        shell: bash
      - uses: actions/upload-artifact@v7
        with:
          name: ${{ matrix.os }} ${{ matrix.parts }}
          path: artifacts/release
          if-no-files-found: error

  draft:
    needs: [tests, build]
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v6
      - uses: actions/download-artifact@v8
        with:
          path: artifacts/release
          merge-multiple: true
      - run: bash .ci/package checksums
      - run: gh release create "$RELEASE_TAG" --draft --verify-tag --notes "See CHANGELOG.md." artifacts/release/*
        env:
          GH_TOKEN: ${{ github.token }}
