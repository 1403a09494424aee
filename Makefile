# Two commands matter: `make up` and `make test`. `make help` has the others.
DIR     ?= .slipway
CLUSTER ?= .cluster
VERSION ?= $(shell scripts/version.sh)
LDFLAGS  = -s -w -X main.version=$(VERSION)

# The compiler skips the debug data that the linker would drop, and collects garbage less often while it uses less than
# 1 GiB. Neither changes the programs.
FASTER = -gcflags=all=-dwarf=false '-toolexec=env GOGC=400 GOMEMLIMIT=1GiB'

# As what is shipped is built; tests, the programs that they start, and other clones share what was compiled. Without
# symbols, which traces do not need, a test links in a third of the time.
export GO
export CGO_ENABLED = 0
export GOFLAGS    := $(FASTER) $(filter-out $(FASTER) -trimpath -ldflags=%,$(GOFLAGS)) -trimpath -ldflags=-s

# sudo hides the user's Go. Tests and scripts call it by name, so its directory goes into PATH.
ifeq ($(GO),)
GO := $(shell scripts/find-go.sh)
endif
ifneq ($(filter /%,$(GO)),)
export PATH := $(patsubst %/,%,$(dir $(GO))):$(PATH)
endif

# The programs that a node needs.
NODE = containerd runc nft ip busybox tini-static curl jq

.PHONY: up down cluster cluster-down test ci long lint bench peers build cli deb release reproducible audit generate
.PHONY: versions reference site fmt clean help node

## up: start a rack and deploy examples/hello; DOMAIN=apps.example.com opens it to the world
ifeq ($(OS),Windows_NT)
up:
	$(error Slipway runs on Linux. Run "wsl --install -d Debian", then follow "From a clone" in docs/start/laptop.md)
else ifdef DOMAIN
up:
	@scripts/preflight.sh 'up DOMAIN=$(DOMAIN)'
	@$(MAKE) --no-print-directory node deb
	apt-get install -y --no-remove --allow-downgrades "./$$(ls -t bin/slipway_*.deb | head -n 1)"
	slipwayd setup --domain '$(DOMAIN)'
else
up:
	@scripts/up.sh '$(DIR)' '$(LDFLAGS)' $(NODE)
endif

## down: stop the rack; leaves nothing but its data
down:
	@scripts/down.sh $(DIR)

## cluster: three servers and three nodes on this machine, each in a host of its own
cluster: node build
	@scripts/cluster.sh $(CLUSTER)

## cluster-down: end them; leaves nothing
cluster-down:
	@scripts/cluster.sh down $(CLUSTER)
	rm -rf $(CLUSTER)

## test: the quick tests, and the life of an app on a real rack; RACE=1 adds the race detector, as CI does
test:
	@scripts/preflight.sh test
	@$(if $(RACE),scripts/install.sh gcc)
	@$(GO) run ./e2e/suite test $(if $(RACE),race)

## ci: what CI adds: the linter, slow tests, more racks, the release before, fuzzing
ci: lint
	@scripts/install.sh gcc
	@$(GO) run ./e2e/suite ci

## long: the tests that take minutes; RUN=release checks a release, RUN=TestDrill runs one, PART=3/8 a part, and a new run continues
long:
	@scripts/install.sh gcc
	@$(GO) run ./e2e/suite long '$(value RUN)' '$(PART)'

## lint: formatting, ShellCheck, actionlint, vet and staticcheck
lint: export GOGC = 200
lint:
	@files=$$(gofmt -l $$(git ls-files '*.go')); test -z "$$files" || { echo "not gofmt-ed: $$files"; exit 1; }
	@scripts/install.sh shellcheck
	@scripts/shellcheck.sh
	$(GO) run github.com/rhysd/actionlint/cmd/actionlint@v1.7.12
	$(GO) vet ./...
	$(GO) vet -tags slipway_next ./raftstore/state
	$(GO) tool staticcheck ./...

## bench: figures beside a peer or a floor of the same run, also written to bench.json
# RUN='source|image' chooses parts, and BESIDE=COMMIT measures that version too. A $ in them is not for make.
bench peers: override export RUN := $(value RUN)
bench peers: override export BESIDE := $(value BESIDE)
bench: node build
	@scripts/install.sh haproxy wrk wg rsync patroni etcd pg_ctlcluster zstd
	@SLIPWAY_INSTALL=1 scripts/bench.sh $(CURDIR)/bench.json

## peers: Slipway beside Swarm, Nomad and other proxies, also written to peers.json
# FLAGS='-containers 20 -tasks 50' measures at other sizes.
peers: node
	@SLIPWAY_INSTALL=1 scripts/peers.sh $(CURDIR)/peers.json $(FLAGS)

## build: the binaries, in bin/
build:
	$(GO) build -ldflags '$(LDFLAGS)' -o bin/ ./cmd/slipway ./cmd/slipwayd ./cmd/sliplog ./cmd/slipbox

## cli: the command line for other systems, in bin/
cli: OUT = bin
cli:
	@for system in linux darwin windows; do for arch in amd64 arm64; do \
		test $$system = windows && end=.exe || end=; \
		echo "$(OUT)/slipway-$$system-$$arch$$end"; \
		GOOS=$$system GOARCH=$$arch $(GO) build -ldflags '$(LDFLAGS)' -o "$(OUT)/slipway-$$system-$$arch$$end" ./cmd/slipway || exit 1; \
	done; done

## deb: the Debian package, in bin/ (see docs/reference/install.md)
deb: OUT = bin
deb:
	$(GO) build -ldflags '$(LDFLAGS)' -o '$(OUT)/' ./cmd/slipway ./cmd/slipwayd ./cmd/sliplog ./cmd/slipbox
	@scripts/deb.sh '$(VERSION)' '$(OUT)' '$(OUT)'

## release: packages, the CLI for each system, the installer and an apt repository, in bin/release; SIGNING_KEY=ID signs them
release:
	@scripts/install.sh apt-ftparchive $(if $(SIGNING_KEY),gpg gpg-agent)
	@scripts/release.sh '$(VERSION)' bin/release

## reproducible: build the release twice from nothing, and compare the bytes
reproducible:
	@scripts/reproduce.sh

## audit: look for known vulnerabilities; VULNDB=file:///path uses a copy of their database
audit: VULNDB = https://vuln.go.dev
audit:
	$(GO) run golang.org/x/vuln/cmd/govulncheck@v1.11.0 -db '$(VULNDB)' ./cmd/... ./api/... ./manifest/...

## versions: compare the default images with Docker's list; LIBRARY=official-images/library
versions:
	$(GO) run ./internal/upstream/check '$(LIBRARY)'

## generate: the wire, from the .proto files
generate:
	@scripts/install.sh protoc
	GOBIN=$(CURDIR)/bin/tools $(GO) install google.golang.org/protobuf/cmd/protoc-gen-go
	GOBIN=$(CURDIR)/bin/tools $(GO) install google.golang.org/grpc/cmd/protoc-gen-go-grpc@v1.6.1
	PATH=$(CURDIR)/bin/tools:$$PATH $(GO) generate ./api/pb

## reference: the pages with the help of the commands, and the description of the HTTP API
reference:
	UPDATE=1 $(GO) test -vet=off -count=1 -run '^TestDescription$$' ./server/httpapi
	UPDATE=1 $(GO) test -vet=off -count=1 -run '^TestReference$$' ./cmd/slipway ./cmd/slipwayd

## site: the manual as a static site with search, in bin/site
site:
	@scripts/site.sh bin/site

## fmt: format the code
fmt:
	gofmt -w $$(git ls-files '*.go')

## clean: stop the rack and remove its data and the binaries
clean: down
	rm -rf $(DIR) bin bench.json peers.json .vm

## help: this list
help:
	@sed -n 's/^## //p' Makefile | awk -F': ' '{ printf "%-13s %s\n", $$1, substr($$0, length($$1) + 3) }'

node:
	@scripts/install.sh $(NODE)
