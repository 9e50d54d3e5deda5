# shellcheck shell=bash
# Installs the packages that the cluster and machine tests need. Source it.

as_root() {
    if [ "$(id -u)" = 0 ]; then "$@"; else sudo -n "$@"; fi
}

can_be_root() { as_root true 2>/dev/null; }

# No service of these packages is started on this machine.
install_packages() {
    can_be_root || { skip 'neither root nor sudo without a password'; return; }
    command -v apt-get >/dev/null || { skip 'no apt-get: what is missing has to be installed by hand'; return; }
    install_all resource-agents fence-agents apache2 iproute2 iputils-arping nftables procps curl python3 bzip2 libxml2-utils \
        valgrind strace shellcheck flake8 mypy openssl zsh fish gcc libc6-dev libcpg-dev libcmap-dev libcfg-dev libquorum-dev libvotequorum-dev libsam-dev ||
        return
    # Debian's stack, for mixed clusters.
    install_all corosync || skip 'no Debian corosync for mixed rings'
    install_all pacemaker pacemaker-cli-utils cluster-glue pcs || skip 'no Debian pacemaker for mixed clusters'
    install_all openipmi ipmitool dlm-controld || skip 'no IPMI simulator and DLM for the real fence agents'
    install_all keepalived || skip 'no keepalived to compare the import with'
    install_all postgresql python3-psycopg2 || skip 'no PostgreSQL for the database failover'
    install_all resource-agents-paf || skip 'no agent for the PostgreSQL of the manual'
    install_all prometheus prometheus-alertmanager tinyproxy-bin || skip 'no Prometheus, Alertmanager and proxy'
    install_all debootstrap systemd-container || skip 'no debootstrap and systemd-container for machines'
    unpack_qdevice || skip 'no Debian corosync-qdevice and corosync-qnetd for a mixed witness'
    unpack_remoted || skip 'no Debian pacemaker-remote for mixed remote nodes'
    return 0
}

# The generator of random requests for the scenario `web-api`.
install_schemathesis() {
    cmp -s .ci/schemathesis.txt target/schemathesis/installed && return
    python3 -c 'import ensurepip' 2>/dev/null || { can_be_root && install_all python3-venv; } ||
        { skip 'no python3-venv'; return; }
    python3 -m venv --clear target/schemathesis || return
    target/schemathesis/bin/pip install --quiet --requirement .ci/schemathesis.txt ||
        { skip 'schemathesis cannot be installed'; return; }
    cp .ci/schemathesis.txt target/schemathesis/installed
}

# Debian has no package of it. conda-forge has one, which saves minutes of building.
install_cargo_deny() {
    command -v cargo-deny >/dev/null || [ -x target/cargo-deny/bin/cargo-deny ] && return
    if command -v micromamba >/dev/null; then
        micromamba create --yes --quiet --prefix "$PWD/target/cargo-deny" --channel conda-forge cargo-deny
    else
        cargo install --quiet --locked --debug --root target/cargo-deny cargo-deny
    fi
}

# Parts that run at the same time take turns, because they share apt and the policy.
install_all() { # package...
    local package missing=()
    flock 9 || return
    for package in "$@"; do
        dpkg -s "$package" >/dev/null 2>&1 || missing+=("$package")
    done
    [ ${#missing[@]} = 0 ] && return 0
    local policy=/usr/sbin/policy-rc.d made=
    if ! [ -e $policy ]; then
        printf '#!/bin/sh\nexit 101\n' | as_root tee $policy >/dev/null && as_root chmod 755 $policy && made=1
    fi
    as_root env DEBIAN_FRONTEND=noninteractive apt-get update -qq &&
        as_root env DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "${missing[@]}" >/dev/null
    local status=$?
    [ -n "$made" ] && as_root rm -f $policy
    return $status
} 9</var/lib/dpkg

# Only unpacks pacemaker-remote, because it conflicts with the package pacemaker.
unpack_remoted() {
    [ -x target/remoted/usr/sbin/pacemaker-remoted ] && return
    local folder=$PWD/target/remoted
    mkdir -p "$folder" && (cd "$folder" && apt-get download -qq pacemaker-remote && dpkg-deb -x pacemaker-remote_*.deb .)
}

# Only unpacks them, because the packages would start a witness on this host.
unpack_qdevice() {
    [ -x target/qdevice/usr/bin/corosync-qnetd ] && return
    local folder=$PWD/target/qdevice package
    mkdir -p "$folder" && (cd "$folder" && apt-get download -qq corosync-qdevice corosync-qnetd) || return
    for package in "$folder"/*.deb; do dpkg-deb -x "$package" "$folder" || return; done
}

# Chromium, and the npm packages that test and lint the page.
install_browser_tools() {
    if can_be_root && command -v apt-get >/dev/null; then
        command -v chromium >/dev/null || install_all chromium fonts-dejavu-core
        command -v npm >/dev/null || install_all nodejs npm
    fi
    command -v npm >/dev/null || { skip 'no npm'; return; }
    cmp -s crates/front/web/browser/package-lock.json target/browser/installed && return
    mkdir -p target/browser && cp crates/front/web/browser/package*.json target/browser &&
        npm ci --prefix target/browser --ignore-scripts --no-audit --no-fund &&
        cp target/browser/{package-lock.json,installed}
}
