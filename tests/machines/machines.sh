# shellcheck shell=bash
# Debian machines with systemd as process 1, for testing packages, units and reboots, which the
# lab's hosts cannot do. Source this file from a bash script that runs as root.
#
# SUITE=trixie selects Debian 13 instead of 12.
#
#   machines_possible      fails and prints the reason if machines cannot run here
#   machines_base DIR      creates the base system unless it exists, with DEBS in its package cache
#   machines_begin DIR N   boots m1..mN on overlays of it (10.0.0.1 …) and waits for them
#   on m1 COMMAND…         runs a command on m1
#   power_off m1, power_on m1, reboot m1
#   within SECONDS COMMAND…            repeats the command until it succeeds
#   says m1 PATTERN COMMAND…           succeeds if the command's output matches PATTERN
#
# The script must run in its own namespaces (machines_apart), so that all machines end with it.

export SUITE=${SUITE:-bookworm}
# The base system, which all machines boot from.
base=$(dirname "$(realpath "${BASH_SOURCE[0]}")")/../../target/machines/$SUITE

# Packages that are installed, and packages that machines can install without a network.
SYSTEM=systemd,systemd-sysv,dbus,iproute2,iputils-ping,logrotate,procps
DEBS=(corosync corosync-qdevice pacemaker pacemaker-cli-utils crmsh resource-agents fence-agents psmisc rpm postgresql
    keepalived sbd)

machines_possible() {
    local tool
    for tool in debootstrap systemd-nspawn nsenter ip; do
        command -v $tool >/dev/null || { echo "$tool is not installed"; return 1; }
    done
    [ "$(id -u)" = 0 ] || { echo "not root"; return 1; }
    unshare --mount sh -c 'mount -t cgroup2 none /mnt' 2>/dev/null ||
        { echo "cannot mount cgroup2"; return 1; }
}

# Restarts the calling script in new process, mount and network namespaces.
machines_apart() { # SCRIPT ARGS…
    exec env MACHINES_APART=1 unshare --mount --net --pid --fork --kill-child --mount-proc bash "$@"
}

# Tests that run in parallel share the system.
machines_base() {
    mkdir -p "$(dirname "$1")" && { flock 9 && create_base "$1"; } 9>"$1.lock"
}

create_base() {
    local base=$1
    [ "$(cat "$base/.whole" 2>/dev/null)" = "${DEBS[*]}" ] && return 0
    rm -rf "$base" && mkdir -p "$base" || return
    debootstrap --variant=minbase --include=$SYSTEM "$SUITE" "$base" >"$base.log" 2>&1 &&
        cp /etc/resolv.conf "$base/etc/" &&
        chroot "$base" systemctl --quiet enable systemd-networkd &&
        chroot "$base" apt-get update -qq >>"$base.log" 2>&1 &&
        chroot "$base" apt-get install -y --download-only "${DEBS[@]}" >>"$base.log" 2>&1 &&
        echo "${DEBS[*]}" >"$base/.whole" && return 0
    echo "cannot create the base system:"
    tail -n 5 "$base.log"
    return 1
}

machines_begin() {
    local i name
    MACHINES=$(mktemp -d /var/tmp/machines.XXXXXX)
    umount -R /sys/fs/cgroup 2>/dev/null || umount -l /sys/fs/cgroup
    mount -t cgroup2 none /sys/fs/cgroup || return
    ip link set lo up
    ip link add lan type bridge && ip link set lan up
    for i in $(seq "$2"); do
        name=m$i
        mkdir -p "$MACHINES/$name"/{upper,work,root}
        # volatile: fsync does nothing, which makes dpkg several times faster.
        mount -t overlay "$name" "$MACHINES/$name/root" \
            -o "volatile,lowerdir=$1,upperdir=$MACHINES/$name/upper,workdir=$MACHINES/$name/work" || return
        # A disk that all of them share.
        mkdir -p "$MACHINES/shared" && mount --bind "$MACHINES/shared" "$MACHINES/$name/root/srv" || return
        # The fence agents recommend several hundred packages.
        echo 'APT::Install-Recommends "false";' >"$MACHINES/$name/root/etc/apt/apt.conf.d/50no-recommends"
        echo "$name" >"$MACHINES/$name/root/etc/hostname"
        { echo 127.0.0.1 localhost; seq "$2" | sed 's/.*/10.0.0.& m&/'; } >"$MACHINES/$name/root/etc/hosts"
        printf '[Match]\nName=host0\n[Network]\nAddress=10.0.0.%s/24\n' "$i" \
            >"$MACHINES/$name/root/etc/systemd/network/10-lan.network"
        power_on "$name" || return
    done
}

machines_end() {
    local root
    for root in "$MACHINES"/*/root; do
        power_off "$(basename "$(dirname "$root")")"
        umount --recursive "$root"
    done
    find "/sys/fs/cgroup/${MACHINES##*/}" -depth -type d -delete 2>/dev/null
    rm -rf "$MACHINES"
}

power_on() {
    local name=$1 state
    machine "$name" >>"$MACHINES/$name/console" 2>&1 </dev/null &
    for _ in $(seq 120); do
        state=$(on "$name" systemctl is-system-running 2>/dev/null)
        case $state in running | degraded) return 0 ;; esac
        sleep 0.5
    done
    echo "$name did not boot within 60 s:"
    tail -n 20 "$MACHINES/$name/console"
    return 1
}

# Runs a machine. systemd-nspawn exits with 133 when the machine reboots.
machine() {
    local name=$1 group=/sys/fs/cgroup/${MACHINES##*/}/$1
    while
        mkdir -p "$group/system"
        (
            echo "$BASHPID" >"$group/system/cgroup.procs"
            SYSTEMD_NSPAWN_UNIFIED_HIERARCHY=1 exec systemd-nspawn --quiet --boot --register=no \
                --keep-unit --machine="$name" --directory="$MACHINES/$name/root" --capability=all \
                --network-bridge=lan --resolv-conf=off --timezone=off --link-journal=no --console=pipe
        )
        [ $? = 133 ]
    do :; done
}

# Prints the pid, as seen from outside, of a machine's process 1.
first_process() {
    local pid
    for pid in $(pgrep -f "^/(usr/)?(lib/systemd/systemd|sbin/init)"); do
        grep -q "^0::/${MACHINES##*/}/$1/" "/proc/$pid/cgroup" 2>/dev/null &&
            grep -q '^NSpid:.*[[:space:]]1$' "/proc/$pid/status" && echo "$pid" && return
    done
    return 1
}

on() {
    local name=$1 pid
    shift
    pid=$(first_process "$name") || { echo "$name is off" >&2; return 255; }
    nsenter --target "$pid" --mount --uts --ipc --net --pid --root --wd env -i HOME=/root TERM=dumb LANG=C.UTF-8 \
        DEBIAN_FRONTEND=noninteractive PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin "$@"
}

power_off() {
    local pid
    pid=$(first_process "$1") || return 0
    kill -KILL "$pid"
    while [ -d "/proc/$pid" ]; do sleep 0.1; done
}

reboot() {
    local before pid
    before=$(first_process "$1")
    on "$1" systemctl reboot
    for _ in $(seq 240); do
        pid=$(first_process "$1") && [ "$pid" != "$before" ] &&
            case $(on "$1" systemctl is-system-running 2>/dev/null) in running | degraded) return 0 ;; esac
        sleep 0.5
    done
    echo "$1 did not reboot within 120 s"
    return 1
}

within() {
    local end=$((SECONDS + $1))
    shift
    until "$@"; do
        [ $SECONDS -lt $end ] || return 1
        sleep 0.3
    done
}

says() {
    local machine=$1 pattern=$2 said
    shift 2
    said=$(on "$machine" "$@" 2>&1)
    echo "$said"
    grep -q -- "$pattern" <<<"$said"
}
