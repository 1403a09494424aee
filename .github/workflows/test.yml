# Runs the quick tests and the linter. The release workflow calls this one first.
name: test
on:
  push:
    branches: ["**"]
  pull_request:
  workflow_call:
permissions:
  contents: read
jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-go@v7
        with:
          go-version-file: go.mod
          cache: false
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      # Without the variable CI, the tests that need Debian 12's packages are skipped instead of failing.
      - name: Test
        run: sudo env -u CI "PATH=$PATH:/usr/sbin" make test
      - name: Lint
        run: sudo env "PATH=$PATH" make lint
