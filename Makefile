# make run         everything on this machine, until Ctrl-C
# make demo        a failover from beginning to end, checked
# make test        the tests that need only PostgreSQL and openssl
# make test-peers  the tests that need other programs or much time
# make check       formatting, lints, documentation, SQL, the contract
# make python      a virtual environment for the scripts in Python
# make dist        an archive and a Debian package of the release build, in target/dist
# make sqlx        the offline data of the SQL macros and docs/schema.sql, after a statement or a migration changed
# make golden      tests/golden/incidents, after the wording of a problem, a notice or a banner changed
# make openapi     proto/openapi.json, after a proto file, tests/server/openapi or the version changed
# make endurance   processes killed, the database crashed, silent and replaced, under load; prints what was counted
# make fuzz        generated requests, SMTP sessions, bounce emails, events, CSV files and replication messages, for half an hour
# make model       every state of a message, in larger worlds than the other tests explore
# make histories   the promises of failover, on 10,000 generated histories of faults
# make fingerprints a hash of each of 2,000 histories, in a file to compare with that of another commit
# make sequences   the promises of sending again, on 2,000 generated sequences of faults and actions
# make simulation  months of traffic and incidents for the rules of demotion; prints the figures of the manual
# make reminders   what the same emails cost PostgreSQL if they were accepted on 7 days, and on 400
# make beside      an upgrade from the program PREVIOUS=path under load, and back; prints what was counted
# make newest      a build with the newest dependencies that Cargo.toml allows, and its demo
# make bench       the speed of this build on this machine
# make memory      the peak memory in a burst of invoices and with the largest email, within 256 MiB
# make delay       how late emails are while a provider fails, beside direct calls and Postfix; 12 minutes, as root

SHELL := bash
.SHELLFLAGS := -euo pipefail -c

CORES = $(shell nproc 2>/dev/null || getconf _NPROCESSORS_ONLN)

# `.ci/peers python` provides it, with the libraries that our scripts import.
PYTHON := target/peers/python/bin/python3

# Too slow for test-peers.
MODEL_TEST := model::exhaustive::larger_worlds_have_the_same_properties
SIMULATION_TESTS := _at_every_size
REMINDERS_TEST := reminders::costs::

.PHONY: help rust postgres python program run demo test test-peers check lint-tests dist sqlx golden openapi \
  endurance fuzz model histories fingerprints sequences simulation reminders beside newest bench memory delay

help:
	@sed -n 's/^# make/make/p' Makefile

rust:
	@.ci/rust

postgres: rust
	@.ci/postgres >/dev/null

python:
	@.ci/peers python

# There are no Cargo examples. Asking for them turns on the features that the tests need in shared dependencies, so
# `make test` reuses this whole build. `cargo run` would make a second one.
program: rust
	cargo build --locked --bins --examples

run: postgres program
	"$${CARGO_TARGET_DIR:-target}/debug/postrider" dev

demo: postgres program
	"$${CARGO_TARGET_DIR:-target}/debug/postrider" demo

test test-peers: export TMPDIR ?= $(shell .ci/tmpdir)
# Many tests mostly wait. At most 16 run at a time, since they share the connections of one database server.
test test-peers: export RUST_TEST_THREADS ?= $(shell echo $$(($(CORES) * 3 < 16 ? $(CORES) * 3 : 16)))

# The tests start thousands of PostgreSQL backends. A heap in huge pages saves many of their page faults.
test: export GLIBC_TUNABLES ?= glibc.malloc.hugetlb=1:glibc.malloc.top_pad=0x800000:glibc.malloc.mmap_threshold=0x2000000
# An unpacked PostgreSQL comes with openssl.
test: export PATH := $(PATH):$(abspath $(or $(CARGO_TARGET_DIR),target))/postgres/tools
test: postgres
	@.ci/packages openssl=openssl
	.ci/test

test-peers: postgres
	@.ci/peers
	.ci/test --ignored --skip $(MODEL_TEST) --skip $(SIMULATION_TESTS) --skip $(REMINDERS_TEST)

check: postgres python lint-tests
	@.ci/packages shellcheck=shellcheck
	.ci/top-level
	shellcheck $(filter-out %.binpb,$(wildcard .ci/*)) deploy/packages/{build,notices} deploy/packages/debian/* \
	  tests/deploy/production.sh tests/support/mail_server/*.sh deploy/examples/curl/*.sh
	$(PYTHON) -m pyflakes deploy/examples/python/*.py tests/released/{harness,check,record,beside} \
	  tests/{delay,memory,peers,provider,server,support}
	cargo fmt --all --check
	.ci/sqlx --check
	RUSTDOCFLAGS="--deny warnings" cargo doc --locked --no-deps --document-private-items
	.ci/buf
	.ci/node
	.ci/go
	.ci/java

lint-tests:
	cargo clippy --locked --tests -- --deny warnings

dist:
	@.ci/packages dpkg-shlibdeps=dpkg-dev git=git
	deploy/packages/notices target/LICENSE-THIRD-PARTY
	cargo build --release --locked
	rm -rf target/dist
	deploy/packages/build "$${CARGO_TARGET_DIR:-target}/release/postrider" target/LICENSE-THIRD-PARTY target/dist

sqlx:
	.ci/sqlx

golden:
	POSTRIDER_TEST_REWRITE=1 cargo test --locked --package postrider-operations problems::tests

openapi:
	POSTRIDER_TEST_REWRITE=1 cargo test --locked --test server openapi::

endurance: postgres
	POSTRIDER_TEST_ENDURANCE=long cargo test --locked --test dispatch endurance:: -- --include-ignored --nocapture --test-threads=1

# Each test program that has such tests runs them concurrently, for that many minutes.
FUZZ_MINUTES ?= 7
fuzz: postgres
	POSTRIDER_TEST_FUZZ=$(FUZZ_MINUTES) cargo test --locked --no-fail-fast fuzz -- --include-ignored --nocapture --test-threads=32

model:
	cargo test --locked --test store $(MODEL_TEST) -- --ignored --nocapture

histories:
	POSTRIDER_TEST_HISTORIES=0..10000 cargo test --locked --test dispatch histories:: -- --include-ignored --nocapture

fingerprints:
	POSTRIDER_TEST_HISTORIES=0..2000 cargo test --locked --test dispatch generated_histories_keep_every_promise -- \
	  --ignored --nocapture 2>&1 | grep -o 'history [0-9]*: .*' >"target/fingerprints-$$(git describe --always --dirty)"

sequences: postgres
	POSTRIDER_TEST_SEQUENCES=0..2000 cargo test --locked --test operations generated_sequences -- --ignored --nocapture

simulation:
	cargo test --release --locked --test dispatch $(SIMULATION_TESTS) -- --ignored --nocapture --test-threads=1

reminders: postgres
	cargo test --locked --test operations $(REMINDERS_TEST) -- --ignored --nocapture

# It needs the program of the previous release, so CI does not run it.
beside: postgres python program
	@.ci/packages openssl=openssl
	$(PYTHON) tests/released/beside \
	  "$(or $(PREVIOUS),$(error give the program of the previous release as PREVIOUS=path))" \
	  "$${CARGO_TARGET_DIR:-target}/debug/postrider"

# Ignores Cargo.lock, as `cargo install` does for users. The result depends on the day, so CI does not run it.
newest: postgres
	cargo install --path . --debug --force --root target/newest --target-dir target/newest
	target/newest/bin/postrider demo

bench: postgres
	cargo run --release --locked -- bench

memory: postgres python
	cargo build --release --locked
	$(PYTHON) -B tests/memory "$${CARGO_TARGET_DIR:-target}/release/postrider"

# DELAY_ARGS takes other postrider programs to compare, and the options of `python3 tests/delay --help`. For only the
# codes at silent providers, in about 3 minutes: DELAY_ARGS="--only 'cut-*' --without Postfix --interval 5 --fault 90"
delay: postgres python
	cargo build --release --locked
	$(PYTHON) -B tests/delay "$${CARGO_TARGET_DIR:-target}/release/postrider" $(DELAY_ARGS)
