#!/bin/sh
# bench.sh FILE: measures everything, each figure beside a peer or a floor; prints one table and
# writes its rows to FILE as JSON. Run it on a machine that does nothing else.
set -eu
. "$(dirname "$0")/rows.sh"

part rack SLIPWAY_BENCH ./e2e/rack
part handshakes SLIPWAY_BENCH_HANDSHAKES ./e2e/rack TestBenchHandshakes
part data SLIPWAY_BENCH_DATA ./e2e/rack TestBenchData
part restore SLIPWAY_BENCH_RESTORE ./e2e/rack TestBenchRestore
part insert SLIPWAY_BENCH_INSERT ./e2e/databases TestBenchLongInsert
part bucket SLIPWAY_BENCH_BUCKET ./e2e/rack TestBenchBucket
part point SLIPWAY_BENCH_POINT ./e2e/rack TestBenchPoint
part week SLIPWAY_BENCH_WEEK ./server/data/wal TestBenchWeek
part backupmemory SLIPWAY_BENCH_BACKUP_MEMORY ./e2e/rack TestBenchBackupMemory
part clone SLIPWAY_BENCH_CLONE ./e2e/rack TestBenchClone
part volumes SLIPWAY_BENCH_VOLUMES ./e2e/cluster TestBenchVolumes
part image SLIPWAY_BENCH_IMAGE ./e2e/cluster TestBenchImage
part probe SLIPWAY_BENCH_PROBE ./e2e/cluster TestBenchProbe
part floating SLIPWAY_BENCH_FLOATING ./e2e/cluster TestBenchFloating
part scale SLIPWAY_BENCH_SCALE ./e2e/rack TestBenchScale
part workers SLIPWAY_BENCH_WORKERS ./e2e/rack TestBenchWorkers
part reboots SLIPWAY_BENCH_REBOOTS ./e2e/machines TestBenchReboots
part surge SLIPWAY_BENCH_SURGE ./e2e/rack TestBenchSurge
part source SLIPWAY_BENCH_SOURCE ./e2e/rack TestBenchSource
part pulls SLIPWAY_BENCH_PULLS ./e2e/rack TestBenchPulls
part develop SLIPWAY_BENCH_DEVELOP ./e2e/rack TestBenchDevelop
part users SLIPWAY_BENCH_USERS ./runtime/containerd
part rebuild SLIPWAY_BENCH_REBUILD ./e2e/real TestBenchRebuild
part standbys SLIPWAY_BENCH_FAILOVER ./e2e/failover
part commits SLIPWAY_BENCH_COMMITS ./e2e/failover TestBenchCommits
part sick SLIPWAY_BENCH_SICK ./e2e/failover TestBenchSick
part visitors SLIPWAY_BENCH_VISITORS ./e2e/visitors
part small SLIPWAY_BENCH_SMALL ./e2e/small
part scheduler SLIPWAY_BENCH_SCHEDULER ./scheduler
part state SLIPWAY_BENCH_STATE ./server
part raft SLIPWAY_BENCH_RAFT ./raftstore
part http2 SLIPWAY_PEERS_HTTP2 ./e2e/peers TestHTTP2
part paths SLIPWAY_BENCH_PATHS ./agent/router TestBenchPaths
part overload SLIPWAY_BENCH_OVERLOAD ./agent/router TestBenchOverload
part badcopy SLIPWAY_BENCH_BAD_COPY ./agent/router TestBenchBadCopy
part routercpu SLIPWAY_BENCH_ROUTER_CPU ./agent/router TestBenchCPU
part reconnects SLIPWAY_BENCH_RECONNECTS ./agent/router TestBenchReconnects
part network SLIPWAY_BENCH_NET ./agent/network
part wireguard SLIPWAY_BENCH_WIREGUARD ./agent/network TestBenchEncryption
part kernelwireguard SLIPWAY_BENCH_KERNEL_WIREGUARD ./e2e/vm TestBenchKernelWireGuard
part firewall SLIPWAY_BENCH_FIREWALL ./agent/firewall
part leader SLIPWAY_BENCH_LEADER ./e2e/chaos TestBenchLeaderLoss
part writes SLIPWAY_BENCH_WRITES ./e2e/chaos TestBenchWrites
part nodes10k SLIPWAY_BENCH_NODES10K ./e2e/fleet TestBenchNodes10k
part million SLIPWAY_BENCH_MILLION ./e2e/fleet TestBenchMillion
part jobs SLIPWAY_BENCH_JOBS ./e2e/fleet TestBenchJobs
part console SLIPWAY_BENCH_CONSOLE ./e2e/fleet TestBenchConsole

table
