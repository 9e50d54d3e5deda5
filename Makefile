# Quorate. `make demo` and `make test` need no preparation; `make help` lists the rest.

CARGO   ?= cargo
PREFIX  ?= /usr
DESTDIR ?=
# The cargo profile. Packages and installations use `release`, which takes minutes to build. The demo
# and the cluster tests use `dev`. Override it with `make PROFILE=… TARGET`.
QUICK   := $(if $(filter undefined,$(origin PROFILE)),dev,$(PROFILE))
PROFILE ?= release
TREE     = $(CURDIR)/target/tree

# `make deb ARCH=arm64` builds with the toolchain of the shipped packages. Only the command line
# counts, because other programs leave an ARCH in the environment.
ifneq ($(origin ARCH),command line)
ARCH :=
endif
WITH     = $(if $(ARCH),dev/cross/with $(ARCH))
OUT      = target/$(if $(ARCH),cross/$(ARCH)/)$(if $(filter dev,$(PROFILE)),debug,$(PROFILE))

# The crates whose executables and libraries are in the packages.
SHIPPED  = quorate ais-c stonith-c

# These targets build once. Without the data for incremental builds, that is a fifth faster.
demo test check: export CARGO_INCREMENTAL ?= 0

.PHONY: all program help demo test test-clusters part release release-report soak soak-report mutants check quick acceptance bench install uninstall tree deb rpm sbom book fuzz clean

# `quorate install` takes the C libraries from the folder next to the executable.
all:
	$(WITH) $(CARGO) build --profile $(PROFILE) $(SHIPPED:%=-p %)
	@$(WITH) crates/ais/ais-c/link $(OUT)/libais_c.a $(OUT)/libraries
	@cp -p $(OUT)/libstonith_c.so $(OUT)/libraries/libstonithd-quorate.so.1.0.0

# The demo needs neither the C libraries nor quorate-dev.
program:
	$(WITH) $(CARGO) build --profile $(PROFILE) -p quorate --no-default-features

help:
	@echo 'make demo [KEEP=1]   start three hosts, kill a web server, power its host off, and show the recovery'
	@echo 'make test            run the unit tests, the snapshots, a short simulation and the demo'
	@echo 'make quick [SINCE=COMMIT]   run the tests of the crates that you changed'
	@echo 'make check           run the formatters and linters'
	@echo 'make test-clusters   run the simulator, the main scenarios and machines with systemd (as root)'
	@echo 'make part PART=NAME  run one of the long tests on an unoptimized build (as root)'
	@echo 'make release [PART=NAME]   build the packages and run all tests on them, or continue (dev/testing.md)'
	@echo 'make release-report  list the parts of the release test, and the commit on which each has passed'
	@echo 'make soak TIME=8h [PART=KIND]   run new seeds, mutants, fuzzing and the long tests in turn, or continue'
	@echo 'make soak-report     list the open failures of make soak, and how to repeat each'
	@echo 'make mutants [SEED=N] [COUNT=20]   plant random faults in a copy, and list those that no test notices'
	@echo 'make acceptance      run all cluster scenarios, or one with SCENARIO=NAME (as root)'
	@echo 'make fuzz            fuzz the parsers; select with TARGET=NAME TIME=SECONDS (dev/testing.md)'
	@echo 'make bench           compare performance with the Debian packages'
	@echo 'make book            build the manual as a site with search, in target/book'
	@echo 'make install [PREFIX=/usr]   install the build on this machine, or below DESTDIR=DIR'
	@echo 'make deb, make rpm   build distribution packages in target/packages (docs/install.md)'
	@echo 'make deb ARCH=amd64|arm64|ppc64el   the same for glibc 2.28, in target/packages/ARCH; also make rpm'
	@echo 'make sbom [ARCH=…]   list the dependencies of the packages next to them, in CycloneDX form'

demo acceptance: PROFILE = $(QUICK)

demo: program
	@$(OUT)/quorate demo $(if $(filter 1,$(KEEP)),--keep)

# The tree that tests mount over each host's files. It has no settings, so the host's own apply.
tree: all
	@rm -rf $(TREE)
	@$(OUT)/quorate install --root $(TREE) >/dev/null
	@rm -rf $(TREE)/etc/corosync/corosync.conf $(TREE)/etc/default

# The complete tree that the packages are built from.
PACKED = $(CURDIR)/target/$(if $(ARCH),cross/$(ARCH)/)packed
.PHONY: packed
packed: all
	@rm -rf $(PACKED)
	@$(if $(ARCH),$(WITH) --run) $(OUT)/quorate install --root $(PACKED) >/dev/null

# Installs the existing build, so that root needs no cargo.
install: $(OUT)/quorate
	@$< install --root '$(DESTDIR)' --prefix '$(PREFIX)'

uninstall: $(OUT)/quorate
	@$< uninstall --root '$(DESTDIR)' --prefix '$(PREFIX)'

# REVISION distinguishes packages of one version.
REVISION ?= 1
PACKAGES ?= target/packages$(ARCH:%=/%)
# The profile of the program that writes them. With `dev` it does not compress, which saves minutes.
PACKER   ?= $(PROFILE)
deb rpm: packed
	@$(CARGO) run --quiet --profile $(PACKER) -p packages -- $@ $(PACKED) $(PACKAGES)/$@ $(REVISION)

book:
	@dev/book

sbom:
	@$(WITH) dev/cross/sbom $(PACKAGES)/quorate.cdx.json $(SHIPPED)

$(OUT)/quorate:
	@$(MAKE) --no-print-directory all

check:
	@.ci/steps stages format lint

test:
	@.ci/steps stages compile test

test-clusters:
	@.ci/steps stages tools prepare offline clusters

part release:
	@.ci/steps $@ '$(PART)'

release-report:
	@.ci/steps report

soak:
	@.ci/steps $(if $(AGAIN),soak-again '$(AGAIN)',soak '$(TIME)' '$(PART)')

soak-report:
	@.ci/steps $@

mutants:
	@.ci/steps $@ $(if $(ONLY),--only $(ONLY),$(or $(SEED),$$(date +%s)) $(or $(COUNT),20))

quick:
	@.ci/quick $(SINCE)

acceptance: tree
	@$(TREE)/usr/bin/quorate acceptance $(SCENARIO)

fuzz:
	@dev/fuzz/run $(or $(TARGET),all) $(or $(TIME),60)

bench: tree
	@$(TREE)/usr/bin/quorate bench $(ROUNDS)

clean:
	$(CARGO) clean
