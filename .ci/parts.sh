# shellcheck shell=bash disable=SC2154  # .ci/steps sets `tree` and `packages`
# The functions behind the parts of `.ci/steps`. Source it.

quorate=$tree/usr/bin/quorate
previous=$(tail -n 1 tests/releases/list)
# The other two need libraries that the product does not, and have parts of their own.
workspace=(--workspace --exclude packages --exclude structure)

# ---- linters

lock_files() {
    cargo tree --locked --depth 0 && cargo tree --locked --depth 0 --manifest-path dev/fuzz/Cargo.toml
}

# All shell scripts: tests, agents and samples.
shell_scripts() {
    command -v shellcheck >/dev/null || { skip 'no shellcheck'; return; }
    git rev-parse --git-dir >/dev/null || { skip 'no git repository that lists the scripts'; return; }
    mapfile -t files < <(git ls-files | xargs grep -lE '^#!(/usr)?/bin/(ba)?sh|^# shellcheck shell=')
    [ ${#files[@]} -gt 10 ] && printf '%s\0' "${files[@]}" | xargs -0 -n 10 -P "$(nproc)" shellcheck -x
}

python_scripts() {
    hash flake8 mypy 2>/dev/null || { skip 'no flake8 and mypy'; return; }
    local script
    for script in dev/quorate-dev/agents/{*.py,podman} .ci/wording dev/{cross/sbom,mutants/run} tests/{crmsh/compare,releases/check,vms/*.py}; do
        flake8 --max-line-length 120 "$script" && mypy --strict --cache-dir target/mypy "$script" || return
    done
}

javascript() {
    local tools=$PWD/target/browser/node_modules
    [ -x "$tools/.bin/eslint" ] || { skip 'no eslint in target/browser'; return; }
    NODE_PATH=$tools "$tools/.bin/eslint" --config crates/front/web/browser/eslint.config.js crates/front/web
}

wording() {
    command -v python3 >/dev/null || { skip 'no python3'; return; }
    .ci/wording
}

dependencies() {
    local PATH=$PWD/target/cargo-deny/bin:$PATH
    command -v cargo-deny >/dev/null || { skip 'no cargo-deny'; return; }
    cargo-deny check licenses bans sources
}

lint_packages() { install_all lintian rpmlint rpm && .ci/lint-packages "$packages"/{deb,rpm}; }

# ---- building

# The kind `next` has the same files under a higher version, to test an update.
build_packages() { # 'VARIABLE=VALUE…' deb|rpm|sbom|next…
    local kind settings
    read -ra settings <<<"$1"
    rm -rf "$packages"
    for kind in "${@:2}"; do
        case $kind in
        next) make "${settings[@]}" deb rpm REVISION=2 PACKER=dev PACKAGES="$packages/next" ;;
        *) make "${settings[@]}" "$kind" PACKAGES="$packages" ;;
        esac || return
    done
}

test_packages() { make PROFILE=dev tree && build_packages PROFILE=dev "$@"; }

# On an emulated processor, an unoptimized engine leaves no time for the other daemons.
optimized_packages() { packages=$vm_packages build_packages 'PROFILE=quick PACKER=dev' deb; }

# The tree is unpacked from the packages, so that all parts test the shipped files.
shipped_packages() {
    rm -rf "$tree" && portable_packages amd64 next && unpack_tree "$packages/deb" "$tree" &&
        sha256sum "$packages"/{,next/}{deb,rpm}/* "$packages"/*.json "$quorate"{,-dev} >"$packages/sums"
}

unpack_tree() { # PACKAGES TREE
    local package
    for package in "$1"/*.deb; do dpkg-deb --extract "$package" "$2" || return; done
    # Hosts take only /usr from a tree, and have settings of their own.
    cp -a "$2/lib" "$2/usr/" && rm -r "${2:?}"/{lib,etc/corosync/corosync.conf,etc/default}
}

# Whether the files that a part has written are still the same.
has_files() { # PART
    case $1 in
    packages) sha256sum --check --status "$packages/sums" ;;
    packages-*) sha256sum --check --status "$packages/${1#packages-}/sums" ;;
    checksums) (cd "$packages" && sha256sum --check --status SHA256SUMS) ;;
    esac 2>/dev/null
}

needs_namespaces() {
    as_root unshare --mount --pid --net --fork true 2>/dev/null || skip 'no root, or no namespaces'
}

systems() { needs_namespaces && as_root tests/releases/systems "$@"; }

machine_base() { needs_namespaces && as_root env SUITE="$1" bash -c '. tests/machines/machines.sh && machines_base'; }

# ---- without a cluster

# Tests that take long and seldom fail, and the examples in the crates' documentation.
long_tests() {
    cargo test "${workspace[@]}" --doc --quiet && .ci/cargo-test "${workspace[@]}" --exclude sim -- --ignored long_ &&
        .ci/cargo-test --profile checked --package sim -- --ignored long_
}

# Skipped if Quorate is installed in /usr: it would be compared with itself.
compare_with_debian() {
    if ! dpkg -s pacemaker-cli-utils 2>/dev/null | grep -q '^Version: 2\.1\.5' ||
        ! dpkg -s corosync 2>/dev/null | grep -q '^Version: 3\.1\.7' || [ -L /usr/sbin/cibadmin ]; then
        skip "no pacemaker-cli-utils and corosync of Debian 12"
        return
    fi
    QUORATE_DOCUMENTS=100 QUORATE_ROUNDS=2000 .ci/cargo-test "${workspace[@]}" --test debian -- --ignored
}

debian_libraries() {
    systems bookworm trixie sid &&
        .ci/cargo-test "${workspace[@]}" --test all -- --ignored scheduler_reference installed_schemas
}

simulate() { # FIRST-SEED COUNT OPTION…
    "$quorate" sim --seeds "$1..$(($1 + $2))" "${@:3}" && echo "ok   $2 seeds from $1 ${*:3}"
}

# The parts `known-*` run these and many more.
fixed_seeds() {
    simulate 0 150 && simulate 0 12 --knet && simulate 0 25 --gray &&
        simulate 0 10 --stack && simulate 0 10 --stack --fencing && simulate 0 50 --whole &&
        simulate 0 8 --whole --slow &&
        # In these, one node is late in getting the witness's vote, and must not keep warning.
        simulate 267 1 --whole && simulate 1698 1 --whole &&
        # One of two nodes pauses twice, and must not fence the other.
        simulate 20270621 1 --whole &&
        # An earlier failure expires during an election, and must not erase a new one.
        simulate 308 1 --whole --slow &&
        # A node that is gone must not be excluded for the pauses of another one.
        simulate 84 1 --witness
}

# Each of these has found a fault in jobs.
job_seeds() {
    local seed
    for seed in 59 116 119 297 490 615 621 673 50183 50354 50358 50467 50503 50537 50568 50669 \
        50862 50921 179889728400323 179889728400368 179893892000603; do
        simulate "$seed" 1 --whole --jobs || return
    done
}

# The seeds stay until they pass, so that a second run cannot hide a fault.
with_fresh_seed() { # FILE FUNCTION
    [ -s "$1" ] || date +%s00000 >"$1"
    "$2" "$(<"$1")" && rm "$1"
}

# Each of these takes the first seed.
ring_runs() { checked_runs "$1" 100000; }
knet_runs() { checked_runs "$1" 10000 --knet; }
large_runs() {
    checked_runs "$1" 300 --nodes 64 && checked_runs "$1" 6 --nodes 3 --faults 2400 &&
        checked_runs "$1" 2 --knet --nodes 3 --faults 2400
}
gray_runs() { checked_runs "$1" 20000 --gray; }
stack_runs() { checked_runs "$1" 1500 --stack && checked_runs "$1" 3000 --stack --fencing; }
remotes_runs() { checked_runs "$1" 1000 --stack --fencing --remotes; }
# A rare state that no seed reaches fails these.
whole_runs() { checked_runs "$1" 10000 --whole --coverage; }
jobs_runs() { checked_runs "$1" 1000 --whole --coverage --jobs; }
slow_runs() { checked_runs "$1" 3000 --whole --coverage --slow; }

# The shipped build lacks the cores' assertions.
checked_runs() { # FIRST-SEED COUNT OPTION…
    local count=$((($2 - 1) / ${divisor:-1} + 1)) option options=()
    for option in "${@:3}"; do [[ $option = --coverage && $count -lt $2 ]] || options+=("$option"); done
    cargo run --quiet --profile checked --package sim --example sim -- \
        --seeds "$1..$(($1 + count))" "${options[@]}" && echo "ok   $count seeds from $1 ${options[*]}"
}

# These take minutes, and are too few to reach every rare state.
some_runs() { divisor=20 "$1_runs" "$2"; } # KIND FIRST-SEED

with_cargo_tool() { # TOOL COMMAND…
    local PATH=$PWD/target/$1/bin:$PATH
    command -v "$1" >/dev/null || cargo install --quiet --locked --debug --root "target/$1" "$1" || return
    "${@:2}"
}

fuzzing() { install_all g++ && with_cargo_tool cargo-fuzz dev/fuzz/run all "${1:-60}"; } # [SECONDS]

# A seed does not repeat a crash. Its input does, as a part of the corpus.
some_fuzzing() { mkdir -p dev/fuzz/{artifacts,corpus} && cp -r dev/fuzz/artifacts/. dev/fuzz/corpus && fuzzing 20; }

mutants() { with_cargo_tool cargo-mutants dev/mutants/run "$@"; }
some_mutants() { mutants "$1" 10; }

# ---- clusters in namespaces

# Also compares the output with the README.
demo() { # QUORATE OPTION…
    "$1" demo "${@:2}" | tee target/demo.log && "$1-dev" lab-shown README.md 'make demo' <target/demo.log
}

demos() {
    needs_namespaces && demo "$quorate" --token 3000 && demo "$quorate" --token 3000 --plain &&
        demo_without_root && kept_demo &&
        as_root tests/interrupted-demo "$quorate" && as_root tests/interrupted-demo "$quorate" --plain
}

# Runs as an unprivileged user, in a folder that contains only the executable.
demo_without_root() {
    local folder
    folder=$(mktemp -d) && chmod 755 "$folder" && cp "$quorate" "$folder" || return
    (cd "$folder" && as_root setpriv --reuid 65534 --regid 65534 --clear-groups ./quorate demo --token 3000)
    local status=$?
    rm -rf "$folder"
    return $status
}

# `demo --keep` closes its output, prevents a second kept demo, still fences, and ends with `lab stop`.
kept_demo() {
    local status=0
    timeout 600 sh -c "$quorate demo --token 3000 --keep 2>&1 | tail -n 4" || status=1
    "$quorate" demo --keep && { echo "a second one has the same names"; status=1; }
    "$quorate" lab enter pacemaker01 stonith_admin --reboot pacemaker03 || status=1
    timeout 240 sh -c "until $quorate lab enter pacemaker03 crm_mon -1 | grep 'Online: .*01 .*02 .*03'; do sleep 1; done" ||
        status=1
    "$quorate" lab stop
    [ -z "$("$quorate" lab hosts)" ] && return $status
}

# A second implementation of `tests/releases/check` and `earlier-files`, kept with the conformance cases.
outside_compatibility() {
    local folder=${QUORATE_SHARED:-../shared}/compat
    [ -d "$folder" ] || { skip "no $folder"; return; }
    "$folder/check" "$tree" && needs_namespaces && as_root "$folder/check-live" "$tree"
}

acceptance() { # VARIABLE=VALUE… ARGUMENT…
    local settings=(
        QUORATE_SCHEMATHESIS="$PWD/target/schemathesis/bin/schemathesis"
        QUORATE_REMOTED="$PWD/target/remoted/usr/sbin/pacemaker-remoted"
        QUORATE_QDEVICE="$PWD/target/qdevice"
    )
    while [[ $1 = *=* ]]; do settings+=("$1") && shift; done
    needs_namespaces && as_root env "${settings[@]}" "$quorate" acceptance "$@"
}

# A new scenario runs in CI unless it is named here.
main_scenarios() {
    acceptance QUORATE_VERSIONS_ONLY="bookworm: join,$previous: join,$previous: member" --jobs 6 --except \
        bundles clients handbook-knet keepalived lost-nodes merges mixed nozzle pload web-api web-page
}

all_scenarios() {
    install_schemathesis && acceptance QUORATE_NOISE_SECONDS=600 QUORATE_SCHEMATHESIS_SECONDS=600 \
        QUORATE_JOB_PAIRS=200 QUORATE_MIXED_MESSAGES=100000 QUORATE_MIXED_SECONDS=1000 QUORATE_CLIENTS_DEBIAN=0 --jobs 2 --except versions keepalived
}

random_faults() { with_fresh_seed target/first-lab-seed hour_of_faults; }

# A round takes about 37 s. A limit on time could end a second run before the seed that failed.
hour_of_faults() { acceptance QUORATE_FAULT_SEEDS="$1..$(($1 + 100))" random-faults; }

some_faults() { acceptance QUORATE_FAULT_SEEDS="$1..$(($1 + 8))" random-faults; }
twin_runs() { acceptance QUORATE_TWIN_SEEDS="$1..$(($1 + 8))" --jobs 4 random-faults; }

versions() { systems && acceptance --jobs 6 versions; }

# ---- machines

on_machines() { # SUITE SCRIPT ARGUMENT…
    needs_namespaces && as_root env SUITE="$1" QUORATE_TIME_LIMITS="${QUORATE_TIME_LIMITS:-}" "tests/machines/$2" "${@:3}"
}

twin_runs_on_machines() { on_machines bookworm twin "$quorate" "$1..$(($1 + 5))"; }

needs_qemu() {
    [ "$(uname -m)" = x86_64 ] || { skip 'the virtual machines are x86-64, and this one is not'; return; }
    # The first may remove a qemu-utils of another version.
    needs_namespaces && install_all qemu-system-x86 && install_all qemu-utils e2fsprogs cpio
}

on_virtual_machines() { # SUITE CASE
    needs_qemu && as_root env SUITE="$1" ACCEL="${ACCEL:-}" tests/vms/run "$vm_packages/deb" "$2"
}

sctp() { needs_qemu && install_all linux-image-amd64 busybox-static && tests/sctp/sctp "$tree"; }

# ---- alone on the machine

time_limits() {
    demo "$quorate" && acceptance QUORATE_TIME_LIMITS=1 doctor events handbook handbook-knet incidents knet progress &&
        QUORATE_TIME_LIMITS=1 on_machines trixie first-cluster "$quorate"
}

# Writes into copies of the pages, because a part must not change the commit under test.
benchmarks() {
    local pages=$logs/figures
    needs_namespaces && install_all crmsh keepalived nginx-light && mkdir -p "$pages" && cp README.md docs/performance.md "$pages" &&
        as_root "$quorate" bench table "$pages"/{README,performance}.md
}
