#!/bin/sh
# bench.sh FILE: measures everything, each figure beside a peer or a floor; prints one table and
# writes its rows to FILE as JSON. Run it on a machine that does nothing else.
set -eu
. "$(dirname "$0")/rows.sh"

part 1-rack SLIPWAY_BENCH ./e2e/rack
part 1-data SLIPWAY_BENCH_DATA ./e2e/rack TestBenchData
part 1-bucket SLIPWAY_BENCH_BUCKET ./e2e/rack TestBenchBucket
part 1-point SLIPWAY_BENCH_POINT ./e2e/rack TestBenchPoint
part 1-volumes SLIPWAY_BENCH_VOLUMES ./e2e/cluster TestBenchVolumes
part 1-image SLIPWAY_BENCH_IMAGE ./e2e/cluster TestBenchImage
part 1-floating SLIPWAY_BENCH_FLOATING ./e2e/cluster TestBenchFloating
part 1-scale SLIPWAY_BENCH_SCALE ./e2e/rack TestBenchScale
part 1-tasks SLIPWAY_BENCH_TASKS ./e2e/rack TestBenchTasks
part 1-source SLIPWAY_BENCH_SOURCE ./e2e/rack TestBenchSource
part 1-develop SLIPWAY_BENCH_DEVELOP ./e2e/rack TestBenchDevelop
part 1-users SLIPWAY_BENCH_USERS ./runtime/containerd
part 1-rebuild SLIPWAY_BENCH_REBUILD ./e2e/real TestBenchRebuild
part 1-push SLIPWAY_BENCH_PUSH ./e2e/real TestBenchPush
part 3-repositories SLIPWAY_BENCH_REPOSITORIES ./server/git
part 1-standbys SLIPWAY_BENCH_FAILOVER ./e2e/failover
part 1-sick SLIPWAY_BENCH_SICK ./e2e/failover TestBenchSick
part 2-scheduler SLIPWAY_BENCH_SCHEDULER ./scheduler
part 3-state SLIPWAY_BENCH_STATE ./server
part 3-troubles SLIPWAY_BENCH_TROUBLES ./server/troubles
part 4-sim SLIPWAY_BENCH_SIM ./cmd/slipwayd/sim
part 5-raft SLIPWAY_BENCH_RAFT ./raftstore
part 6-paths SLIPWAY_BENCH_PATHS ./agent/router TestBenchPaths
part 6-network SLIPWAY_BENCH_NET ./agent/network
part 6-probes SLIPWAY_BENCH_PROBES ./agent/network TestBenchPaths
part 6-wireguard SLIPWAY_BENCH_WIREGUARD ./agent/network TestBenchEncryption
part 6-firewall SLIPWAY_BENCH_FIREWALL ./agent/firewall
part 6-drains SLIPWAY_BENCH_DRAINS ./agent/logdrains
part 7-leader SLIPWAY_BENCH_LEADER ./e2e/chaos TestBenchLeaderLoss
part 8-writes SLIPWAY_BENCH_WRITES ./e2e/chaos TestBenchWrites
part 9-nodes SLIPWAY_BENCH_NODES ./e2e/fleet TestBenchNodes
part 9-nodes10k SLIPWAY_BENCH_NODES10K ./e2e/fleet TestBenchNodes10k
part 9-million SLIPWAY_BENCH_MILLION ./e2e/fleet TestBenchMillion
part 9-timers SLIPWAY_BENCH_TIMERS ./e2e/fleet TestBenchTimers
part 9-jobs SLIPWAY_BENCH_JOBS ./e2e/fleet TestBenchJobs
part 9-console SLIPWAY_BENCH_CONSOLE ./e2e/fleet TestBenchConsole

table
