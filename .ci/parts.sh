# shellcheck shell=bash
# The functions behind the parts of `.ci/steps`. Source it.
#
# Two trees are installed below `target`: `tree`, built quickly, for clusters in namespaces, and `packed`,
# optimized, for packages and machines.
quorate=target/tree/usr/bin/quorate
optimized=target/packed/usr/bin/quorate
# The other two need libraries that the product does not, and have parts of their own.
workspace=(--workspace --exclude packages --exclude structure)

# ---- building

# All shell scripts: tests, agents and samples.
shell_scripts() {
    command -v shellcheck >/dev/null || { skip 'no shellcheck'; return; }
    git rev-parse --git-dir >/dev/null || { skip 'no git repository that lists the scripts'; return; }
    mapfile -t files < <(git ls-files | xargs grep -lE '^#!(/usr)?/bin/(ba)?sh|^# shellcheck shell=')
    [ ${#files[@]} -gt 10 ] && shellcheck -x "${files[@]}"
}

python_scripts() {
    hash flake8 mypy 2>/dev/null || { skip 'no flake8 and mypy'; return; }
    local script
    for script in dev/quorate-dev/agents/{*.py,podman} .ci/wording tests/releases/check tests/vms/*.py; do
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

# ---- on this machine

unit_tests() {
    local log=target/test.log status count reason
    .ci/cargo-test "${workspace[@]}" 2>&1 | tee $log
    status=${PIPESTATUS[0]}
    awk '/^test result:/ {p += $4; f += $6} /SKIPPED: / {s++}
        END {printf "unit tests: %d passed, %d failed, %d skipped\n", p - s, f, s}' $log
    while read -r count reason; do
        skip "$reason: $count tests"
    done < <(sed -n 's/.*SKIPPED: [^ ]*: //p' $log | sort | uniq -c)
    return "$status"
}

# Fixed seeds make the result repeatable. `long_simulation` runs thousands more, optimized.
simulation() {
    $quorate sim --seeds 0..150 &&
        $quorate sim --knet --seeds 0..40 &&
        $quorate sim --witness --seeds 0..200 &&
        $quorate sim --gray --seeds 0..25 &&
        $quorate sim --stack --seeds 0..10 &&
        $quorate sim --stack --fencing --seeds 0..10
}

# Also compares the output with the README.
demo() { # OPTION…
    $quorate demo "$@" | tee target/demo.log
    [ "${PIPESTATUS[0]}" = 0 ] && $quorate-dev lab-shown README.md 'make demo' <target/demo.log
}

# ---- clusters

# Skipped if Quorate is installed in /usr: it would be compared with itself.
compare_with_debian() {
    if ! dpkg -s pacemaker-cli-utils 2>/dev/null | grep -q '^Version: 2\.1\.5' ||
        [ "$(basename "$(readlink -f /usr/sbin/cibadmin)")" != cibadmin ]; then
        skip 'no pacemaker-cli-utils 2.1.5 of Debian'
        return
    fi
    [ -d "${QUORATE_SHARED:-../shared}/cases" ] || { skip 'no conformance cases'; return; }
    local documents=${FULL:+100} without=()
    if ! dpkg -s corosync 2>/dev/null | grep -q '^Version: 3\.1\.7'; then
        skip 'no corosync 3.1.7 of Debian'
        without=(--skip engine::)
    fi
    QUORATE_DOCUMENTS=${documents:-40} QUORATE_ROUNDS=${FULL:+2000} cargo test "${workspace[@]}" --test debian -- --ignored "${without[@]}"
}

# A second implementation of `tests/releases/check` and `earlier-files`, kept with the conformance cases.
outside_compatibility() {
    local folder=${QUORATE_SHARED:-../shared}/compat
    [ -d "$folder" ] || { skip "no $folder"; return; }
    as_root unshare --mount --pid --net --fork true 2>/dev/null || { skip 'no namespaces, or no root'; return; }
    "$folder/check" target/tree && as_root "$folder/check-live" target/tree
}

other_releases() {
    can_be_root || { skip 'no root'; return; }
    as_root unshare --mount --pid --fork true 2>/dev/null || { skip 'no namespaces'; return; }
    as_root sh -c 'command -v debootstrap' >/dev/null || { skip 'no debootstrap'; return; }
    as_root tests/releases/systems
}

# All but `versions`, which runs with more jobs.
scenarios() {
    local names
    mapfile -t names < <($quorate acceptance --help | sed -nE 's/^ [ *+]([a-z-]+) .*/\1/p' | grep -vx versions)
    acceptance --jobs 2 "${names[@]}"
}

acceptance() { # ARGUMENT…
    local settings=(
        QUORATE_CLIENTS_DEBIAN=0
        QUORATE_SCHEMATHESIS="$PWD/target/schemathesis/bin/schemathesis"
        QUORATE_REMOTED="$PWD/target/remoted/usr/sbin/pacemaker-remoted"
        QUORATE_QDEVICE="$PWD/target/qdevice"
    )
    [ -n "${FULL:-}" ] &&
        settings+=(QUORATE_NOISE_SECONDS=600 QUORATE_MIXED_MESSAGES=100000 QUORATE_MIXED_SECONDS=300 QUORATE_SCHEMATHESIS_SECONDS=600)
    local log=target/acceptance.log status reason
    # Without root, the hosts have only one user; the affected scenarios report that.
    if can_be_root; then as_root env "${settings[@]}" $quorate acceptance "$@"; else env "${settings[@]}" $quorate acceptance "$@"; fi |
        tee $log
    status=${PIPESTATUS[0]}
    while read -r reason; do skip "$reason"; done < <(sed -nE 's/^(skipped|SKIPPED): //p' $log)
    grep -A 12 '^FAIL ' $log | head -n 60 | cut -c 1-300 | explain_failure
    grep -q '^0 passed, 0 failed, [0-9]* skipped' $log && return 77
    return "$status"
}

# Runs as an unprivileged user, in a folder that contains only the executable.
demo_without_root() {
    local folder
    as_root setpriv --reuid 65534 --regid 65534 --clear-groups true 2>/dev/null ||
        { skip 'no root that may become another user'; return; }
    folder=$(mktemp -d) && chmod 755 "$folder" && cp $quorate "$folder" || return
    (cd "$folder" && as_root setpriv --reuid 65534 --regid 65534 --clear-groups ./quorate demo)
    local status=$?
    rm -rf "$folder"
    return $status
}

# `demo --keep` closes its output, prevents a second kept demo, and ends with `lab stop`.
kept_demo() {
    local status=0
    timeout 120 sh -c "$quorate demo --keep 2>&1 | tail -n 4" || status=1
    $quorate demo --keep && { echo "a second one has the same names"; status=1; }
    $quorate lab stop
    [ -z "$($quorate lab hosts)" ] && return $status
}

# It looks for leftovers in namespaces of its own.
interrupted_demo() { # OPTION…
    as_root unshare --mount --pid --net --fork true 2>/dev/null || { skip 'no namespaces, or no root'; return; }
    as_root tests/interrupted-demo $quorate "$@"
}

# ---- machines

# Runs a script that boots machines, if this one can.
on_machines() { # SUITE SCRIPT ARGUMENT…
    local why
    can_be_root || { skip 'no root'; return; }
    why=$(as_root bash -c '. tests/machines/machines.sh && machines_possible' 2>&1) || { skip "machines cannot be booted: $why"; return; }
    as_root env SUITE="$1" "${@:2}"
}

# Packages of two versions.
build_packages() {
    local kind revision
    for kind in deb rpm; do
        for revision in 1 2; do
            make --no-print-directory $kind REVISION=$revision PACKAGES=target/packages/$revision || return
        done
    done
}

lint_packages() {
    hash lintian rpmlint 2>/dev/null || { skip 'no lintian and rpmlint'; return; }
    .ci/lint-packages target/packages/1/{deb,rpm}
}

# Other parts load the machine at the same time, so the limit of 3 s does not apply.
first_cluster() { # SUITE
    on_machines "$1" env DOWNTIME_MS=20000 tests/machines/first-cluster $optimized
}

packages() { # SUITE
    on_machines "$1" tests/machines/packages target/packages/{1,2}/deb target/packages/{1,2}/rpm
}

if_full() { # COMMAND…
    [ -n "${FULL:-}" ] || { skip 'only with FULL=1'; return; }
    "$@"
}

unless_brief() { # COMMAND…
    [ -z "${BRIEF:-}" ] || { skip 'not with BRIEF=1'; return; }
    "$@"
}

upgrade() { # SUITE
    local release
    release=$(sed -n 's/^release=//p' tests/machines/upgrade)
    git cat-file -e "$release:Makefile" 2>/dev/null || { skip "this clone does not reach back to $release"; return; }
    on_machines "$1" tests/machines/upgrade $optimized
}

# ---- virtual machines

install_qemu() {
    can_be_root || { skip 'neither root nor sudo without a password'; return; }
    command -v apt-get >/dev/null || { skip 'no apt-get: what is missing has to be installed by hand'; return; }
    # The first may remove a qemu-utils of another version.
    install_all qemu-system-x86 && install_all qemu-utils openipmi debootstrap e2fsprogs cpio iproute2 python3
}

virtual_machines() {
    can_be_root || { skip 'no root'; return; }
    [ "$(uname -m)" = x86_64 ] || { skip 'the machines are x86-64, and this one is not'; return; }
    as_root env ACCEL="${ACCEL:-}" tests/vms/run target/packages/deb
}

# ---- more

# Rings under random faults, thousands of small ones, some large ones; whole clusters.
long_simulation() {
    local times=${FULL:+30}
    times=${times:-1}
    $optimized sim --seeds 0..$((10000 * times)) &&
        $optimized sim --knet --seeds 0..$((1000 * times)) &&
        $optimized sim --witness --seeds 0..$((5000 * times)) &&
        $optimized sim --gray --seeds 0..$((2000 * times)) &&
        $optimized sim --stack --seeds 0..$((150 * times)) &&
        $optimized sim --stack --fencing --seeds 0..$((300 * times)) &&
        $optimized sim --seeds 0..$((30 * times)) --nodes 64 &&
        $optimized sim --seed 5 --nodes 3 --faults 2400 && # half an hour of faults in one life
        $optimized sim --knet --seed 1 --nodes 3 --faults 2400
}

# Tests that take long and seldom fail, and the examples in the crates' documentation.
long_unit_tests() {
    cargo test "${workspace[@]}" --tests --quiet -- --ignored long_ &&
        cargo test "${workspace[@]}" --doc --quiet
}
