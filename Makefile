# Two commands matter: `make up` and `make test`.
GO      ?= go
DIR     ?= .slipway
CLUSTER ?= .cluster
VERSION ?= $(shell scripts/version.sh)
LDFLAGS  = -s -w -X main.version=$(VERSION)

# As what is shipped is built; tests, the programs that they start, and other clones share what was compiled. Without
# symbols, which traces do not need, a test links in a third of the time.
export CGO_ENABLED = 0
export GOFLAGS    := $(filter-out -trimpath -ldflags=%,$(GOFLAGS)) -trimpath -ldflags=-s

.PHONY: up down cluster cluster-down clean build cli install node browser test check race lint bench properties schemas sim chaos soak aws edge ramp init real recoveries failover data alerts quotas machines vm engine arm64 mutants generate reference fmt deb release audit
.PHONY: floating reproducible isolation teams

## up: install what is missing, build, start a rack in the background, deploy examples/hello;
##     with DOMAIN=apps.example.com: make a rack of this machine that is open to the world (docs/install.md)
ifdef DOMAIN
up: node build deb
	apt-get install -y --allow-downgrades "./$$(ls -t bin/slipway_*.deb | head -n 1)"
	slipwayd setup --domain '$(DOMAIN)'
else
up: node build
	@scripts/up.sh $(DIR)
endif

## down: stop the rack; leaves nothing but its data
down:
	@scripts/down.sh $(DIR)

## cluster: three servers and three nodes on this machine, each in a host of its own
cluster: node build
	@GO="$(GO)" scripts/cluster.sh $(CLUSTER)

## cluster-down: end them; leaves nothing
cluster-down:
	@GO="$(GO)" scripts/cluster.sh down $(CLUSTER)
	rm -rf $(CLUSTER)

## clean: stop the rack and remove its data and the binaries
clean: down
	rm -rf $(DIR) bin bench.json peers.json .vm

## build: the binaries, in bin/
build:
	$(GO) build -ldflags '$(LDFLAGS)' -o bin/ ./cmd/slipway ./cmd/slipwayd ./cmd/sliplog

## cli: the command line for other systems, in bin/
cli: OUT = bin
cli:
	@for system in linux darwin windows; do for arch in amd64 arm64; do \
		test $$system = windows && end=.exe || end=; \
		echo "$(OUT)/slipway-$$system-$$arch$$end"; \
		GOOS=$$system GOARCH=$$arch $(GO) build -ldflags '$(LDFLAGS)' -o "$(OUT)/slipway-$$system-$$arch$$end" ./cmd/slipway || exit 1; \
	done; done

## deb: the Debian package, in bin/ (see docs/install.md)
deb: OUT = bin
deb:
	$(GO) build -ldflags '$(LDFLAGS)' -o '$(OUT)/' ./cmd/slipway ./cmd/slipwayd ./cmd/sliplog
	@GO="$(GO)" scripts/deb.sh '$(VERSION)' '$(OUT)' '$(OUT)'

## release: what can be published, in bin/release: packages, the command line for each system, and their checksums
release:
	@GO="$(GO)" scripts/release.sh '$(VERSION)' bin/release

## reproducible: the release of the last commit, built twice from nothing; both must have the same bytes
reproducible:
	@scripts/reproduce.sh

## audit: known vulnerabilities that the programs and the public Go packages can reach; needs the Go vulnerability
##     database, so `make test` leaves it out; with VULNDB=file:///path: a copy of the database
audit: VULNDB = https://vuln.go.dev
audit:
	$(GO) run golang.org/x/vuln/cmd/govulncheck@v1.11.0 -db '$(VULNDB)' ./cmd/... ./api/... ./manifest/...

## install: what a node and the tests need, on Debian and Ubuntu; elsewhere the list of what is missing
install: node browser bin/tools/promtool
	@scripts/install.sh sqlite3

# It runs the tests of the alerts.
bin/tools/promtool:
	scripts/promtool.sh $(@D)

## node: what a node needs
node:
	@scripts/install.sh containerd runc nft ip busybox tini-static curl jq

## browser: what looks at the web console in tests: Chromium, and axe-core from npm, kept in .axe
browser: .axe/axe.min.js
	@scripts/install.sh chromium

AXE = axe-core-4.14.1
.axe/axe.min.js:
	@scripts/install.sh npm
	mkdir -p .axe && cd .axe && npm pack --silent $(subst core-,core@,$(AXE)) && tar -xzf $(AXE).tgz --strip-components 1 package/axe.min.js
	rm .axe/$(AXE).tgz

## test: everything that CI runs; anew each time, for Go does not see that programs have changed which tests build
test: export RAPID_SEED = 1# the same cases in each run; `make properties` looks for new ones
test: export GOGC = 200
test: install lint race
	@scripts/install.sh git rsyslogd mkfs.ext4 systemd-analyze lexgrog dh_bash-completion zsh fish
	$(GO) list -export -deps -test $(UNRACED) >/dev/null
	$(GO) test -vet=off -count=1 -timeout 30m ./e2e/programs
	$(GO) test -vet=off -count=1 -p $(TOGETHER) -timeout 40m -skip '$(call beginning,$(LONG))' $(FIRST) $(UNRACED)

# The pattern for the tests whose names begin with one of some words.
beginning = ^Test($(shell echo $(1) | tr ' ' '|'))

# These are left to `make long`. What they use has shorter tests from end to end.
LONG = Tutorial AWeekInTheConsole MySQLAndRedisAreCopied AppsKeepDataAtAWS APoolGrows

# These are compiled, and the programs of all versions are built, before the first rack starts. Each daemon of a rack has
# a session of its own, so the kernel gives it as much processor time as all compilers together.
UNRACED = $$($(GO) list ./... | grep -vxF "$$($(GO) list ./e2e/tidy ./e2e/programs $(RACED))") $(COMPUTES)

# Many tests wait most of the time: one or two packages more than processors run at once.
# There is more memory than processor time, so compilers and tests collect garbage less often (GOGC).
TOGETHER := $(shell expr $$(nproc) + 1)

# What takes longest starts first, so that nothing runs alone at the end. What waits takes turns with what computes.
FIRST = ./e2e/cluster ./e2e/rack ./e2e/failover ./e2e/databases ./e2e/edge ./e2e/buildtest ./runtime/containerd ./e2e/proposals \
	./server/console ./e2e/chaos ./cmd/slipway ./e2e/hosts ./e2e/bubble ./e2e/fleet ./cmd/slipwayd ./cmd/slipwayd/sim ./packaging

# What runs many goroutines is tested under the race detector only. Packages without goroutines have nothing that could
# race, and are several times slower there. Here too, what takes longest starts first.
RACED = ./server ./agent/network ./agent/router ./raftstore ./agent/... ./api/client ./api/machine ./e2e/virtual \
	./raftstore/keyring ./runtime ./runtime/fake ./runtime/logfmt \
	$$($(GO) list ./server/... | grep -vE '/server/(console$$|steps|sizing|troubles|risks|records|kms|bucket|convox/shapes|registry$$|volumes)')

# These take minutes under the detector, so they are tested without it. The tests in which most happens at once, whose
# names begin with a word of CONTENDED, run under it too. `make long` runs all of them there.
TWICE = ./server/console ./e2e/bubble ./e2e/chaos ./server/registry ./server/volumes ./raftstore/boltlog
CONTENDED = AgentRestart ServerRestart PowerFailure NewestPromote RequestsInFlight ConvoxAPI ConvoxClients DroppedExec \
	ShellOfTheConsole AlertsOutlive AWSGives GitTells APipelinePromotes JobsOfTheManifest ADrainMoves ReplicasUnderFaults \
	ManyPulls GCBeside ClientsThatLeave SpreadGoesOn AFreeze ReadersSee AHangingDisk \
	AFormThatOvertakes AnOvertakenForm AStreamContinues PagesDoNotWait ShellsEnd SlowBrowsers WhoMayEnter

# These packages run both ways too. The detector leaves out only the tests that compute for minutes there.
COMPUTES = ./agent/build ./server/aws
COMPUTING = UnpackBounds UnpackRefusesBombs GroupNeverHasTwo NeverTwoAndNoneForgotten

## long: what `make test` leaves out or repeats less often, if it has no other target; pictures of the console
##     are in bin/artifacts afterwards
.PHONY: long
long: install bin/tools/mcp-sdk
	@scripts/install.sh gcc
	$(RACE) -timeout 40m $(TWICE) $(COMPUTES)
	rm -rf bin/artifacts && mkdir -p bin/artifacts
	$(GO) test -count=1 -timeout 40m -run '$(call beginning,$(LONG) AppsOfOthers KilledAtAnyMoment DataOutlives)' ./e2e/rack \
		-artifacts -outputdir bin/artifacts -args -foreign -kills 30 -week -deployments 50
	$(GO) test -count=1 -run 'TestPages$$' ./server/console -args -widths 390,1024,1440
	$(GO) test -count=1 -timeout 30m -run '$(call beginning,$(LONG) PowerFailure NothingLeaks)' ./e2e/cluster \
		-args -power-failures 6 -leak-rounds 10
	$(GO) test -count=1 -timeout 30m -run TestOverload ./e2e/fleet -args -overload
	$(GO) test -count=1 -run TestTheTypeScriptClient ./cmd/slipway -args -mcp-sdk '$(CURDIR)/bin/tools/mcp-sdk'
	scripts/unpack.sh bin/tools/nginx nginx
	PATH='$(CURDIR)/bin/tools/nginx/usr/sbin':$$PATH $(GO) test -count=1 -run TestRecipeForNginx ./agent/router
	@$(MAKE) --no-print-directory mutants

bin/tools/mcp-sdk:
	@scripts/install.sh npm
	npm install --silent --ignore-scripts --prefix $@ @modelcontextprotocol/sdk@1.32.3

## check: what needs neither root nor real machines, before each commit; Go tests again only what has changed
check:
	@files=$$(gofmt -l $$(git ls-files '*.go')); test -z "$$files" || { echo "not gofmt-ed: $$files"; exit 1; }
	$(GO) vet ./...
	$(GO) test -short -timeout 10m $$($(GO) list ./... | grep -v '/e2e/') ./e2e/tidy ./e2e/bubble

# scrypt is not watched: it makes passphrases expensive to try by work on memory that nobody shares, and the detector
# makes that four times as expensive.
RACE = CGO_ENABLED=1 $(GO) test -vet=off -race -gcflags=golang.org/x/crypto/scrypt=-race=false -count=1

## race: what runs many goroutines, under the race detector
race: export GORACE = atexit_sleep_ms=0# instead of a second at the end of each package
race:
	@scripts/install.sh gcc haproxy aiosmtpd
	@scripts/postgres.sh
	$(RACE) -p $$(($(TOGETHER) + 1)) -timeout 20m -skip '$(call beginning,$(COMPUTING))' $(RACED)
	$(RACE) -p $(TOGETHER) -short -timeout 10m -run '$(call beginning,$(CONTENDED))' $(TWICE)

## lint: formatting, vet, staticcheck, the rules of the house in e2e/tidy, and that the CLI builds for every system and processor
lint:
	@files=$$(gofmt -l $$(git ls-files '*.go')); test -z "$$files" || { echo "not gofmt-ed: $$files"; exit 1; }
	$(GO) vet ./...
	$(GO) vet -tags slipway_next ./raftstore/state
	$(GO) tool staticcheck ./...
	$(GO) test -count=1 ./e2e/tidy
	@for on in linux/arm64 darwin/arm64 windows/amd64; do \
		GOOS=$${on%/*} GOARCH=$${on#*/} $(GO) build -o /dev/null ./cmd/slipway || exit 1; \
	done

## properties: the packages with property tests, on ten times as many cases, all new; a failure says how to repeat it
properties:
	RAPID_CHECKS=1000 $(GO) test -count=1 -short -timeout 60m $$(git grep -l pgregory.net/rapid '*_test.go' | xargs -n1 dirname | sort -u | sed 's|^|./|')

## schemas: 200 generated schemas in Postgres; a backup is proved if and only if its restore gives an equal dump
schemas: node
	$(GO) test -count=1 -timeout 60m -parallel $(TOGETHER) -v -run TestSchemas ./e2e/databases -args -schemas 200

## sim: the control plane in virtual time, under faults
sim:
	$(GO) test -count=1 -timeout 60m -run 'TestFaults|TestSameSeed|TestStandbys' ./cmd/slipwayd/sim -args -hours 1000 -ledgers 1000

## chaos: replicas under 1,200 faults and real servers under 5,000; the histories of what their clients saw are checked
chaos:
	$(GO) test -count=1 -timeout 60m -v -run TestReplicasUnderFaults ./e2e/chaos -args -faults 1200
	$(GO) test -count=1 -timeout 120m -v -run TestServersUnderFaults ./e2e/chaos -args -server-faults 5000

## soak: the router under apps that die, miscount, hang up and reset, while copies roll
soak:
	$(GO) test -count=1 -timeout 120m -v -run 'TestSoak$$' ./agent/router -args -requests 1000000 -rolls 200

## edge: redis and UDP through balancers while ten deployments replace the copies, and ten minutes of lines for rsyslog while
##     both sides restart; with LASTS=1h: longer
edge: LASTS = 10m
edge: install
	@scripts/install.sh rsyslogd
	$(GO) test -count=1 -timeout 24h -v -run 'TestBalancers|TestLinesSurviveRestarts' ./e2e/edge -args -rolls 10 -lasts $(LASTS)

## floating: a floating address and DNS records at BIND on a real rack, through drains and losses of power
floating: node
	@scripts/install.sh named
	$(GO) test -count=1 -v ./server/records
	$(GO) test -count=1 -timeout 60m -v -run 'TestAddresses' ./e2e/cluster -args -floating

## ramp: the copies of examples/shop follow a load up, down, to zero and back
ramp: install
	$(GO) test -count=1 -timeout 60m -v -run 'TestRamp$$' ./e2e/rack -args -ramp

## init: what slipway init writes, built and deployed for an app of each framework, with packages from Debian and npm
init: install
	$(GO) test -count=1 -timeout 60m -v ./e2e/proposals -args -all

## real: WordPress and Redmine from manifests, and WordPress, Gitea and Mailman from Compose files: installed, used,
##     upgraded under requests and restored. The first two come back from a bucket of MinIO. It and Gitea are from conda-forge
MINIO = $(CURDIR)/bin/tools/minio/bin/minio
real: node browser $(MINIO) bin/tools/gitea/1.25.4 bin/tools/gitea/1.25.5
	@scripts/install.sh mmdebstrap
	$(GO) test -vet=off -count=1 -timeout 60m -v ./e2e/real -args -all -minio '$(MINIO)' -gitea '$(CURDIR)/bin/tools/gitea'

bin/tools/gitea/%:
	@command -v micromamba >/dev/null || { echo "install micromamba, or put Gitea $* at $@/bin/gitea"; exit 1; }
	micromamba create -q -y -p $(CURDIR)/$@ --no-deps --override-channels -c conda-forge gitea=$*

$(CURDIR)/bin/tools/minio/bin/minio:
	@command -v micromamba >/dev/null || { echo "install micromamba, or name a MinIO server: make real MINIO=/path/to/minio"; exit 1; }
	micromamba create -q -y -p $(CURDIR)/bin/tools/minio --override-channels -c conda-forge minio-server

## aws: resources, pools and the stack of a rack against the emulator moto, from conda-forge, and the policies in the
##     simulator iam-simulate, from npm; all on loopback
aws: bin/tools/moto bin/tools/iam-simulate
	@scripts/install.sh curl
	SLIPWAY_AWS_TOOLS='$(CURDIR)/bin/tools' AWS_EC2_METADATA_DISABLED=true \
		$(GO) test -count=1 -timeout 60m -p 1 ./server/aws ./cmd/slipway/stack ./e2e/aws

bin/tools/moto:
	@command -v micromamba >/dev/null || { echo "install micromamba, or put moto at $@/bin/moto_server"; exit 1; }
	micromamba create -q -y -p $(CURDIR)/$@ --override-channels -c conda-forge moto=5.1.22 flask flask-cors

bin/tools/iam-simulate:
	@scripts/install.sh npm
	npm install --silent --ignore-scripts --prefix $@ @cloud-copilot/iam-simulate@0.1.173

## recoveries: ten losses of the leader's power, twenty restarts on one volume, and the repairs that the docs and slipway status advise
recoveries: node
	@scripts/install.sh mkfs.ext4
	$(GO) test -count=1 -timeout 60m -parallel 4 -v \
		-run 'TestTheLeaderLosesPower|TestADatabaseComesBack|TestRecoveries|TestBackToTheLastRelease|TestAdvice' \
		./e2e/cluster -args -leader-losses 10 -recoveries
	$(GO) test -count=1 -timeout 60m -v -run TestServicesWithVolumes/database ./e2e/rack -args -restarts 20

## data: the long tests of what keeps data safe, on real databases
data: node
	@scripts/install.sh sqlite3
	@scripts/postgres.sh
	$(GO) test -count=1 -timeout 30m -v ./server/wal -args -archives
	$(GO) test -count=1 -timeout 30m -v -run TestAMigrationIsUndone ./e2e/rack -args -archives
	$(GO) test -count=1 -timeout 60m -v -run TestVolumesLeaveTheirNode ./e2e/cluster -args -volumes
	$(GO) test -count=1 -timeout 60m -v -run 'TestDrill$$' ./e2e/rack -args -drills
	$(GO) test -count=1 -timeout 60m -v -run 'TestRehearsals|TestAnAppIsRestoredWhole' ./e2e/rack -args -rehearsals -app-backups
	$(GO) test -count=1 -timeout 30m -v -run 'TestDescribed|TestServicesWorkTogether' ./e2e/rack -args -described -together
	$(GO) test -count=1 -timeout 60m -v -run TestRisksComeTrue ./e2e/cluster -args -recoveries
	$(GO) test -count=1 -timeout 60m -v -run 'TestUpgradeOf|TestUpgradeThatFails|TestAKilledBackend|TestNewPassword' ./e2e/rack \
		-args -conda $${TMPDIR:-/tmp}/slipway-conda

## failover: Postgres with standbys under 200 faults, and through drains, moves and a forced failover
failover: node
	$(GO) test -count=1 -timeout 120m -parallel 6 -v ./e2e/failover -args -faults 200 -racks 5 -all

## alerts: each kind of trouble on real racks; one message begins it and one ends it, although the leader dies in between
alerts: node
	@scripts/install.sh aiosmtpd
	$(GO) test -count=1 -timeout 60m -parallel 4 -v -run TestEachTroubleIsToldOnce ./e2e/cluster -args -alerts

## jobs: 1,000 tasks on a real rack, while a node and the leader lose their power
.PHONY: jobs
jobs: node
	$(GO) test -count=1 -timeout 45m -v -run TestAJobOutlives ./e2e/cluster -args -jobs 1000

## encryption: a real rack switches WireGuard on and off under a capture, with a node behind NAT; then the kernel's
##     WireGuard, in a small virtual machine
.PHONY: encryption
encryption: node
	@scripts/install.sh qemu-system-x86_64 cpio
	$(GO) test -count=1 -timeout 30m -v -run 'TestEncryption$$' ./e2e/cluster -args -encryption
	GO='$(GO)' scripts/wireguard.sh

## isolation: closed apps on a real rack of two nodes, also beside ufw, firewalld and Docker, which are only unpacked
isolation: node
	scripts/firewalls.sh bin/tools/firewalls
	$(GO) test -count=1 -timeout 60m -v -run TestIsolation ./e2e/cluster -args -isolation -firewalls $(CURDIR)/bin/tools/firewalls

## teams: one team tries to harm another, on a rack of two nodes and an NFS server, which is only unpacked; some minutes
teams: node
	@scripts/install.sh mkfs.ext4
	scripts/unpack.sh bin/tools/nfs nfs-ganesha nfs-ganesha-mem libnfs-utils libnfs13
	$(GO) test -vet=off -count=1 -run TestLinkLocalAddressesAreClosed ./agent/network
	$(GO) test -vet=off -count=1 -timeout 30m -v -run TestTeams ./e2e/cluster -args -teams -nfs $(CURDIR)/bin/tools/nfs

## nomad: three job files run on Nomad, from conda-forge, with Debian's Docker, which is only unpacked; then they are
##     imported, and must give the same results on a rack
.PHONY: nomad
nomad: node bin/tools/nomad
	scripts/unpack.sh bin/tools/docker docker.io
	$(GO) test -count=1 -timeout 30m -v -run TestSameAsOnNomad ./e2e/peers -args -tools $(CURDIR)/bin/tools

## peers: Slipway beside Swarm and Nomad, and its router beside other proxies, in one run; also written to peers.json;
##     with FLAGS='-containers 20 -tasks 50': at other sizes
.PHONY: peers
peers: node bin/tools/nomad bin/tools/crun proxies
	scripts/unpack.sh bin/tools/docker docker.io
	@GO="$(GO)" scripts/peers.sh $(CURDIR)/peers.json -tools $(CURDIR)/bin/tools $(FLAGS)

bin/tools/crun:
	@command -v micromamba >/dev/null || { echo "install micromamba, or put crun at $@/bin/crun"; exit 1; }
	micromamba create -q -y -p $(CURDIR)/$@ --override-channels -c conda-forge crun=1.27

bin/tools/nomad:
	@command -v micromamba >/dev/null || { echo "install micromamba, or put Nomad at $@/bin/nomad"; exit 1; }
	micromamba create -q -y -p $(CURDIR)/$@ --override-channels -c conda-forge nomad=1.11.3

# Traefik, Caddy, nginx, HAProxy and wrk, for the requests of `make peers`.
.PHONY: proxies
proxies:
	scripts/proxies.sh bin/tools/proxies

## quotas: storage as a limit on ext4 and XFS, in a small virtual machine; a minute
quotas:
	@scripts/install.sh qemu-system-x86_64 mkfs.ext4 mkfs.xfs cpio busybox
	GO='$(GO)' scripts/quotas.sh

## mutants: realistic bugs, each of which the simulator or a property has to find
mutants:
	SLIPWAY_MUTANTS=1 GOGC=400 $(GO) test -count=1 -timeout 30m -v -run TestMutants ./e2e/mutants

## machines: install, add, upgrade and reboot over SSH, with the real sshd on six hosts in namespaces
machines: node bin/tools/sshd
	@scripts/install.sh ssh
	$(GO) test -count=1 -timeout 60m -v ./e2e/machines -args -tools '$(CURDIR)/bin/tools/sshd'

# Only unpacked, for the hosts: installing would start an SSH server on this machine.
bin/tools/sshd:
	rm -rf $@.part && mkdir -p $@.part
	cd $@.part && apt-get download -qq openssh-server libwrap0 sudo $$(apt-cache depends openssh-server | grep -o 'libwtmpdb[0-9]*') && \
		for deb in *.deb; do dpkg-deb -x "$$deb" . && rm "$$deb" || exit 1; done
	mv $@.part $@

## vm: the package on Debian 12 and 13 with systemd and cgroup v2, in virtual machines; ten minutes for each,
##     kept in .vm; with SUITE=trixie: on that release only
vm: SUITE = bookworm trixie
vm: node
	@scripts/install.sh qemu-system-x86_64 qemu-img mmdebstrap mkfs.ext4 ssh ss jq
	SLIPWAY_VM=$(CURDIR)/.vm SLIPWAY_VM_SUITES='$(SUITE)' $(GO) test -count=1 -timeout 120m -v ./e2e/vm

## engine: what racks want of a container engine, tried on containerd 2, built from its module;
##     with CONTAINERD=v2.0.10: on that version
engine: CONTAINERD = $(shell $(GO) list -m -f '{{.Version}}' github.com/containerd/containerd/v2)
engine: node
	@dir=$$(mktemp -d) && trap 'rm -rf "$$dir"' EXIT && for program in containerd containerd-shim-runc-v2; do \
		GOBIN="$$dir" $(GO) install -tags no_cri,no_btrfs,no_devmapper,no_zfs "github.com/containerd/containerd/v2/cmd/$$program@$(CONTAINERD)" || exit 1; \
	done && PATH="$$dir:$$PATH" $(GO) test -count=1 -timeout 30m ./runtime/containerd

## crun: what racks want of a container engine, tried with crun, from conda-forge; with CRUN=/usr/bin/crun: with that one
.PHONY: crun
CRUN = $(CURDIR)/bin/tools/crun/bin/crun
crun: node bin/tools/crun
	$(GO) test -count=1 -timeout 30m -run TestWithCrun ./runtime/containerd -args -host-crun '$(CRUN)'

## arm64: programs and containers for arm64, emulated; skipped where the kernel cannot
arm64: node
	@scripts/install.sh qemu-aarch64-static
	@GO="$(GO)" scripts/arm64.sh

## bench: figures beside a peer or a floor of the same run, also written to bench.json
bench: build bin/tools/gitea/1.25.5
	@scripts/install.sh containerd runc nft ip busybox tini-static haproxy wrk wg jq chromium rsync patroni etcd pg_ctlcluster
	@scripts/install.sh zstd mmdebstrap
	@scripts/unpack.sh bin/tools/docker docker.io
	@GO="$(GO)" scripts/bench.sh $(CURDIR)/bench.json

## generate: the wire, from the .proto files
generate:
	@scripts/install.sh protoc
	GOBIN=$(CURDIR)/bin/tools $(GO) install google.golang.org/protobuf/cmd/protoc-gen-go
	GOBIN=$(CURDIR)/bin/tools $(GO) install google.golang.org/grpc/cmd/protoc-gen-go-grpc@v1.6.1
	PATH=$(CURDIR)/bin/tools:$$PATH $(GO) generate ./api/pb

## reference: docs/cli.md and docs/slipwayd.md, from the help of the commands
reference:
	UPDATE=1 $(GO) test -vet=off -count=1 -run '^TestReference$$' ./cmd/slipway ./cmd/slipwayd

## fmt: format the code
fmt:
	gofmt -w $$(git ls-files '*.go')
