# Builds all files for a tag such as v0.13.0, and publishes them as a release. It also uploads them to each registry for
# which the repository has credentials. docs/internals/releasing.md lists these.
# This workflow has never run on GitHub. It has only been checked with actionlint.
name: release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

env:
  RELEASE_TAG: ${{ github.ref_name }}
  MAVEN_GROUP: ${{ vars.MAVEN_GROUP }}

jobs:
  tests:
    uses: ./.github/workflows/tests.yml

  build:
    strategy:
      matrix:
        include:
          - {os: ubuntu-24.04, container: "debian:12", parts: binary debian}
          - {os: ubuntu-24.04-arm, container: "debian:12", parts: binary debian}
          - {os: macos-26, parts: binary}
          - {os: windows-2025, parts: binary}
          - {os: ubuntu-24.04, parts: image nuget jars chart components}
          - {os: ubuntu-24.04-arm, parts: image}
    runs-on: ${{ matrix.os }}
    container: ${{ matrix.container }}
    timeout-minutes: 45
    steps:
      - if: matrix.container
        run: >-
          apt-get update && apt-get install -y --no-install-recommends
          ca-certificates clang curl git libicu72 libsqlite3-dev
      - if: runner.os == 'macOS'
        run: brew install sqlite
      - uses: actions/checkout@v6
      - if: matrix.container
        uses: ./.github/actions/tools
      - if: ${{ !matrix.container }}
        uses: actions/setup-dotnet@v5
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
  # nuget.org trusts this workflow, and gives it a key for one hour.
  nuget:
    needs: release
    runs-on: ubuntu-24.04
    environment: release
    timeout-minutes: 15
    permissions:
      contents: read
      id-token: write
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-dotnet@v5
        with:
          dotnet-version: 10.0.x
      - uses: actions/download-artifact@v8
        with:
          path: artifacts/release
          merge-multiple: true
      - if: vars.NUGET_USER
        id: login
        uses: NuGet/login@v1
        with:
          user: ${{ vars.NUGET_USER }}
      - run: bash .ci/publish nuget
        env:
          NUGET_API_KEY: ${{ steps.login.outputs.NUGET_API_KEY }}

  publish:
    needs: release
    strategy:
      fail-fast: false
      matrix:
        part: [image, jars]
    runs-on: ubuntu-24.04
    environment: release
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v6
      - uses: actions/download-artifact@v8
        with:
          path: artifacts/release
          merge-multiple: true
      - run: bash .ci/publish ${{ matrix.part }}
        env:
          IMAGE_NAME: ${{ vars.IMAGE_NAME }}
          REGISTRY_USER: ${{ secrets.REGISTRY_USER }}
          REGISTRY_TOKEN: ${{ matrix.part == 'image' && secrets.REGISTRY_TOKEN || '' }}
          CENTRAL_USER: ${{ secrets.CENTRAL_USER }}
          CENTRAL_TOKEN: ${{ matrix.part == 'jars' && secrets.CENTRAL_TOKEN || '' }}
          MAVEN_GPG_KEY: ${{ matrix.part == 'jars' && secrets.MAVEN_GPG_KEY || '' }}
          MAVEN_GPG_PASSPHRASE: ${{ matrix.part == 'jars' && secrets.MAVEN_GPG_PASSPHRASE || '' }}
