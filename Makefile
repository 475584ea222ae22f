# `make demo` and `make test` need nothing but Go and make: what else they use they install where they can.
SHELL := bash
.SHELLFLAGS := -eu -o pipefail -c
.DEFAULT_GOAL := build

# Every target builds with these flags, so that all targets and all checkouts share Go's build cache. They leave out the
# checkout's path, debug information, and the gRPC transport of the GCS client, which korvet does not use. Stack traces
# and profiles keep their functions and lines.
export GOFLAGS := $(sort $(shell go env GOFLAGS) -trimpath -gcflags=all=-dwarf=false -ldflags=-w -tags=disable_grpc_modules)
# The compiler is faster when it collects garbage less often.
GO_BUILD := GOGC=400 go build

STATICCHECK_VERSION := v0.8.2
STATICCHECK := .cache/staticcheck-$(STATICCHECK_VERSION)/staticcheck
ACTIONLINT_VERSION := v1.7.12
ACTIONLINT := .cache/actionlint-$(ACTIONLINT_VERSION)/actionlint
GOVULNCHECK_VERSION := v1.11.0
FUZZTIME ?= 30s
# The long runs and the soak draw a seed, unless one is given. All other targets use fixed seeds.
NEW_SEED = seed=$${KORVET_TEST_SEED:-$$(date +%s)}; echo "KORVET_TEST_SEED=$$seed"; KORVET_TEST_SEED=$$seed
# Options of the benchmark, for instance: make bench ARGS='-systems raw,korvet -sizes 100 -rounds 3'
# or: make bench PROFILE=production ARGS='-brokers 3 -megabytes 1000'
# or, for every figure in the README: make bench PROFILE=readme
ARGS ?=
# Which benchmarks of test/production PROFILE=production runs.
BENCH ?= MainJob
# The options that PROFILE=replicated begins with.
INIT := -systems init,kafka -measures lz4,large -sizes 1024 -partitions 12 -producers 1 -records 1024=300000 -idle-for 0
REPLICATED := -replicated -systems korvet,batch,kafka -measures produce,tail,half -partitions 12 -producers 1 -warmup 0 -rounds 3
# The length of each run of the soak test, and the number of runs.
SOAK ?= 10m
RUNS ?= 3

.PHONY: help
help: ## list the targets
	@grep -hE '^[a-z-]+:.*##' $(MAKEFILE_LIST) | sed -E 's/:.*## /\t/' | expand -t 15

.PHONY: build
build: ## compile bin/korvet
	$(GO_BUILD) -o bin/korvet ./cmd/korvet

.PHONY: docs
docs: build ## write the manual as a static site in bin/site
	rm -rf bin/site
	bin/korvet docs --site bin/site

.PHONY: editor
editor: ## rebuild the bundles of CodeMirror and MiniSearch, which are committed (needs npm)
	cd internal/web/console/editor && npm ci --ignore-scripts --no-audit --no-fund && node build.js

.PHONY: goflags
goflags: ## print the flags with which your own go commands share this build cache
	@echo '$(GOFLAGS)'

.PHONY: dist
dist: ## build archives and packages in dist/ (ARGS=linux/amd64 for one platform)
	scripts/dist.sh $(ARGS)

.PHONY: demo
demo: ## start a Redis, the broker and a stream of events, with a live view and a SQL query (ARGS='--rate 500')
	@[[ -x bin/korvet-demo ]] || echo 'Compiling the demo. The first build takes about three minutes on two cores.'
	$(GO_BUILD) -tags=disable_grpc_modules,noclouds,nocatalogs -o bin/korvet-demo ./cmd/korvet
	bin/korvet-demo demo $(ARGS)

.PHONY: redis
redis:
	@source scripts/packages.sh && need "$${KORVET_TEST_REDIS_SERVER:-redis-server}" redis-server

.PHONY: deps
deps: ## install the clients, engines and servers that test-all needs
	scripts/test-deps.sh

.PHONY: test
test: redis ## unit tests, and tests of the log and the broker on a real Redis
	scripts/test.sh quick

.PHONY: test-system
test-system: redis ## the slower tests of the remote tier, the storage worker and the commands
	scripts/test.sh system

.PHONY: test-rest
test-rest: deps ## after test, what test-all adds to test: test-system, foreign clients, S3, engines, ecosystem and faults
	scripts/test.sh system
	scripts/test.sh skipped all-suites

.PHONY: test-all
test-all: test test-rest ## every test but the long forms and test-deployed

.PHONY: test-race
test-race: redis ## the race detector on the concurrent packages
	scripts/test.sh race

.PHONY: test-long
test-long: deps ## the long runs: more and new seeds, more crashes, two minutes of each fuzz test
	scripts/deploy-tools.sh kubernetes
	$(NEW_SEED) KORVET_TEST_LONG=1 go test -timeout 180m -p 2 ./...
	scripts/fuzz.sh 2m

.PHONY: test-deployed
test-deployed: redis ## the packages, the image, compose and the chart in a virtual machine, with power failures (needs root)
	scripts/dist.sh linux/amd64 linux/arm64
	test/deployed/run.sh $(ARGS)

.PHONY: soak
soak: deps ## seeded faults in a replicated cluster, then over Sentinel and Redis Cluster, RUNS (3) times for SOAK (10m)
	for _ in $$(seq $(RUNS)); do $(NEW_SEED) KORVET_TEST_SOAK=$(SOAK) go test ./test/faults -run 'Soak$$|OneBadMachine$$' -parallel 1 -v -count 1 -timeout 0 $(ARGS); done

.PHONY: test-redis
test-redis: deps ## the storage tests on each supported Redis and Valkey
	scripts/test-redis.sh

.PHONY: fuzz
fuzz: ## run each fuzz test for FUZZTIME (30s)
	scripts/fuzz.sh $(FUZZTIME)

$(STATICCHECK):
	GOBIN=$(CURDIR)/$(@D) GOGC=400 go install honnef.co/go/tools/cmd/staticcheck@$(STATICCHECK_VERSION)

$(ACTIONLINT):
	GOBIN=$(CURDIR)/$(@D) GOGC=400 go install github.com/rhysd/actionlint/cmd/actionlint@$(ACTIONLINT_VERSION)

.PHONY: lint
lint: $(STATICCHECK) $(ACTIONLINT) ## gofmt, go mod tidy, go vet, staticcheck, import rules, actionlint; Biome, tsc, ruff, mypy and shellcheck where npm, Python and shellcheck are installed
	@unformatted=$$(gofmt -l cmd docs examples internal test); \
	  if [ -n "$$unformatted" ]; then echo "not gofmt'ed:"; echo "$$unformatted"; exit 1; fi
	@if git grep -nE '^(<{7}|>{7}) '; then echo 'these lines are left from a merge conflict'; exit 1; fi
	go mod tidy -diff
	go vet ./...
	go vet -tags=disable_grpc_modules,noclouds,nocatalogs ./internal/objstore ./internal/iceberg/extcatalog
	$(STATICCHECK) ./...
	go test ./test/layout
	$(ACTIONLINT)
	scripts/lint-console.sh
	scripts/lint-examples.sh
	@if command -v shellcheck >/dev/null; then shellcheck -x $$(git ls-files '*.sh' .ci/run); \
	  else echo 'shellcheck is not installed: scripts were not checked'; fi

.PHONY: vulncheck
vulncheck: ## report the known vulnerabilities in the code that korvet calls (needs Go's vulnerability database)
	go run golang.org/x/vuln/cmd/govulncheck@$(GOVULNCHECK_VERSION) $(ARGS) ./cmd/korvet

.PHONY: bench
bench: build ## measure the raw ceiling, korvet and, with KORVET_BENCH_KAFKA, Apache Kafka (docs/reference/benchmarks.md)
ifeq ($(PROFILE),readme)
	scripts/bench-readme.sh $(ARGS)
else ifeq ($(PROFILE),production)
	env -u KORVET_BENCH_KAFKA KORVET_TEST_BINARY=$(CURDIR)/bin/korvet go test ./test/production -run '^$$' -bench '$(BENCH)' -benchtime 1x -timeout 1h $(ARGS)
else
	$(GO_BUILD) -o bin/bench ./test/bench
	bin/bench $(if $(filter replicated,$(PROFILE)),$(REPLICATED)) $(if $(filter init,$(PROFILE)),$(INIT)) $(ARGS)
endif

.PHONY: clean
clean: ## remove what the build and the tests made
	rm -rf bin dist .cache test/*/out
	go clean -testcache
