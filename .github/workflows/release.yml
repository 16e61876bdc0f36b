# Builds all files for a tag such as v0.10.0, and publishes them as a release. It also uploads them to each registry for
# which the repository has credentials. CONTRIBUTING.md lists these.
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

  release:
    needs: [tests, build]
    runs-on: ubuntu-24.04
    environment: release
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v6
      - uses: actions/download-artifact@v8
        with:
          path: artifacts/release
          merge-multiple: true
      - run: bash .ci/package checksums
      - run: gh release create "$RELEASE_TAG" --verify-tag --notes "See CHANGELOG.md." artifacts/release/*
        env:
          GH_TOKEN: ${{ github.token }}

  # One job for each registry, so that a failed upload can be repeated alone.
  publish:
    needs: release
    strategy:
      fail-fast: false
      matrix:
        part: [nuget, image, jars]
    runs-on: ubuntu-24.04
    environment: release
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-dotnet@v5
        with:
          dotnet-version: 10.0.x
      - uses: actions/download-artifact@v8
        with:
          path: artifacts/release
          merge-multiple: true
      - run: bash .ci/publish ${{ matrix.part }}
        env:
          NUGET_API_KEY: ${{ matrix.part == 'nuget' && secrets.NUGET_API_KEY || '' }}
          IMAGE_NAME: ${{ vars.IMAGE_NAME }}
          REGISTRY_USER: ${{ secrets.REGISTRY_USER }}
          REGISTRY_TOKEN: ${{ matrix.part == 'image' && secrets.REGISTRY_TOKEN || '' }}
          CENTRAL_USER: ${{ secrets.CENTRAL_USER }}
          CENTRAL_TOKEN: ${{ matrix.part == 'jars' && secrets.CENTRAL_TOKEN || '' }}
          MAVEN_GPG_KEY: ${{ matrix.part == 'jars' && secrets.MAVEN_GPG_KEY || '' }}
          MAVEN_GPG_PASSPHRASE: ${{ matrix.part == 'jars' && secrets.MAVEN_GPG_PASSPHRASE || '' }}
