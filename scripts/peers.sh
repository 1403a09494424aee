#!/bin/sh
# peers.sh FILE FLAG...: measures Slipway and other platforms, one after the other; prints one table and writes its rows
# to FILE as JSON. The flags are those of the tests in e2e/peers. Run it on a machine that does nothing else.
set -eu
. "$(dirname "$0")/rows.sh"
shift

part containers SLIPWAY_PEERS_CONTAINERS ./e2e/peers TestContainers "$@"
part http2 SLIPWAY_PEERS_HTTP2 ./e2e/peers TestHTTP2 "$@"
part requests SLIPWAY_PEERS_REQUESTS ./e2e/peers TestRequests "$@"

table
