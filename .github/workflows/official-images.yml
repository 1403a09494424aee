# Checks that the default images are current, and runs the contract test on the published image of each type of resource.
# All other tests use images made from packages.
name: official images
on:
  schedule:
    - cron: "17 4 * * 1"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  versions:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/checkout@v7
        with:
          repository: docker-library/official-images
          path: bin/official-images
          sparse-checkout: library
          persist-credentials: false
      - uses: actions/setup-go@v7
        with:
          go-version-file: go.mod
          cache: false
      - name: Compare the defaults with Docker's list
        run: go run ./internal/upstream/check bin/official-images/library
  contract:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        # A type alone means its default image.
        images:
          - postgres
          - postgres=postgres:17
          - postgres=postgres:18-alpine
          - postgis
          - mysql
          - mariadb
          - redis
          - valkey
          - mongodb
          - memcached
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-go@v7
        with:
          go-version-file: go.mod
          cache: false
      - name: Test
        env:
          SLIPWAY_IMAGES: ${{ matrix.images }}
        run: |
          sudo env "PATH=$PATH:/usr/sbin" "SLIPWAY_IMAGES=$SLIPWAY_IMAGES" CI=true SLIPWAY_INSTALL=1 SLIPWAY_LONG=1 \
            go test -v -timeout 50m -run TestResourceContract ./e2e/contract
