# Publishes the manual on GitHub Pages. This workflow has never run on GitHub.
name: site

on:
  push:
    branches: [main]
    paths: ["docs/**", ".ci/site"]
  workflow_dispatch:

permissions:
  contents: read
  pages: write
  id-token: write

concurrency:
  group: site

jobs:
  publish:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    environment:
      name: github-pages
      url: ${{ steps.deploy.outputs.page_url }}
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-node@v6
        with:
          node-version: 24
      - id: pages
        uses: actions/configure-pages@v6
      - run: bash .ci/site artifacts/site
        env:
          SITE_BASE: ${{ steps.pages.outputs.base_path }}/
          SITE_REPOSITORY: ${{ github.server_url }}/${{ github.repository }}/blob/main/
      - uses: actions/upload-pages-artifact@v5
        with:
          path: artifacts/site
      - id: deploy
        uses: actions/deploy-pages@v5
