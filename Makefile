# Quorate. `make demo` and `make test` need no preparation; `make help` lists the rest.

CARGO   ?= cargo
PREFIX  ?= /usr
DESTDIR ?=
# What is built. `release` is optimized and takes minutes, for packages and installations; `dev` is built
# quickly, and is what the demo and the tests of clusters run. `make PROFILE=… TARGET` takes another.
QUICK   := $(if $(filter undefined,$(origin PROFILE)),dev,$(PROFILE))
PROFILE ?= release
OUT      = target/$(if $(filter dev,$(PROFILE)),debug,$(PROFILE))
TREE     = $(CURDIR)/target/tree

.PHONY: all help demo test test-clusters test-machines test-more test-all check acceptance bench install uninstall tree deb rpm fuzz clean

all:
	$(CARGO) build --profile $(PROFILE) -p quorate

help:
	@echo 'make demo [KEEP=1]   three hosts, a web page, a power cut: watch it fail over'
	@echo 'make test            format, lints, unit tests, simulation, one cluster: 10 minutes'
	@echo 'make test-clusters, test-machines, test-more, test-all   the other tests (docs/testing.md)'
	@echo 'make acceptance      SCENARIO=NAME: one of the scenarios on whole clusters; all without (as root)'
	@echo 'make fuzz            TARGET=NAME TIME=SECONDS: random input at every parser (docs/testing.md)'
	@echo 'make bench           measurements compared with Debian'"'"'s own stack'
	@echo 'make install [PREFIX=/usr]   puts what was built onto this machine; DESTDIR=DIR: into a folder'
	@echo 'make deb, make rpm   packages for distributions, into target/packages (docs/install.md)'

demo acceptance: PROFILE = $(QUICK)

demo: all
	@$(OUT)/quorate demo $(if $(filter 1,$(KEEP)),--keep)

# The tree that tests mount over each host's files. It has no settings, so the host's own apply.
tree: all
	@rm -rf $(TREE)
	@$(OUT)/quorate install --root $(TREE) >/dev/null
	@rm -rf $(TREE)/etc/corosync/corosync.conf $(TREE)/etc/default

# Everything, as packages have it.
PACKED = $(CURDIR)/target/packed
.PHONY: packed
packed: all
	@rm -rf $(PACKED)
	@$(OUT)/quorate install --root $(PACKED) >/dev/null

# Installs the existing build, so that root needs no cargo.
install: $(OUT)/quorate
	@$< install --root '$(DESTDIR)' --prefix '$(PREFIX)'

uninstall: $(OUT)/quorate
	@$< uninstall --root '$(DESTDIR)' --prefix '$(PREFIX)'

# REVISION distinguishes packages of one version.
REVISION ?= 1
PACKAGES ?= target/packages
deb rpm: packed
	@$(CARGO) run --quiet --profile $(PROFILE) -p packages -- $@ $(PACKED) $(PACKAGES)/$@ $(REVISION)

$(OUT)/quorate:
	$(CARGO) build --profile $(PROFILE) -p quorate

# FULL=1 runs all tiers with the long settings.
test test-clusters test-machines test-more test-all: export FULL := $(FULL)
test:
	@.ci/steps $(if $(FULL),all,test)

test-clusters test-machines test-more test-all:
	@.ci/steps $(@:test-%=%)

check:
	$(CARGO) fmt --all --check
	$(CARGO) clippy --workspace --all-targets -- -D warnings
	@CARGO='$(CARGO)' fuzz/check

acceptance: tree
	@$(TREE)/usr/bin/quorate acceptance $(SCENARIO)

fuzz:
	@fuzz/run $(or $(TARGET),all) $(or $(TIME),60)

bench: tree
	@$(TREE)/usr/bin/quorate bench $(ROUNDS)

clean:
	$(CARGO) clean
