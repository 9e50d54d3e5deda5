# shellcheck shell=bash
# Debian machines with systemd as process 1, for testing packages, units and reboots, which the
# lab's hosts cannot do. Source this file from a bash script that runs as root.
#
# SUITE=trixie selects Debian 13 instead of 12.
#
#   machines_enter "$@"    restarts the script in its own namespaces, so that all machines end with it
#   machines_begin N       boots m1..mN (10.0.0.1 …) and waits for them
#   on m1 COMMAND…         runs a command on m1
#   power_off m1, power_on m1, reboot m1
#
# steps.sh has the checks, and software.sh installs Quorate and other packages.

export SUITE=${SUITE:-bookworm}
here=$(dirname "$(realpath "${BASH_SOURCE[0]}")")
# shellcheck source=tests/machines/steps.sh
. "$here/steps.sh"
# shellcheck source=tests/machines/software.sh
. "$here/software.sh"
# The base system, which all machines boot from.
base=$here/../../target/machines/$SUITE

# It has only systemd, so that it hides no missing dependency.
SYSTEM=systemd,systemd-sysv
# Packages that machines can install without a network.
DEBS=(corosync corosync-qdevice corosync-qnetd pacemaker pacemaker-cli-utils crmsh pcs resource-agents fence-agents sbd
    dbus iproute2 procps psmisc logrotate rpm postgresql keepalived nginx unattended-upgrades
    resource-agents-paf redis-server augeas-tools haproxy apache2 mariadb-server kmod postfix acl openssh-server)
[ "$SUITE" = bookworm ] || DEBS+=(fence-agents-common fence-agents-sbd)

machines_possible() {
    local tool
    for tool in debootstrap systemd-nspawn nsenter ip; do
        command -v $tool >/dev/null || { echo "$tool is not installed"; return 1; }
    done
    [ "$(id -u)" = 0 ] || { echo "not root"; return 1; }
    unshare --mount sh -c 'mount -t cgroup2 none /mnt' 2>/dev/null ||
        { echo "cannot mount cgroup2"; return 1; }
}

machines_enter() { # ARGUMENT…
    local why
    [ -z "${MACHINES_APART:-}" ] || return 0
    why=$(machines_possible 2>&1) || { echo "skipped: no machine can be booted here: $why"; exit 77; }
    machines_base || exit 1
    exec env MACHINES_APART=1 unshare --mount --net --pid --fork --kill-child --mount-proc bash "$0" "$@"
}

# Creates the base system unless it exists. Tests that run in parallel share it.
machines_base() {
    mkdir -p "$(dirname "$base")" && { flock 9 && create_base; } 9>"$base.lock"
}

create_base() {
    [ "$(cat "$base/.whole" 2>/dev/null)" = "$SYSTEM ${DEBS[*]}" ] && return 0
    rm -rf "$base" && mkdir -p "$base" || return
    debootstrap --variant=minbase --include=$SYSTEM "$SUITE" "$base" >"$base.log" 2>&1 &&
        cp /etc/resolv.conf "$base/etc/" &&
        chroot "$base" systemctl --quiet enable systemd-networkd &&
        # The fence agents recommend several hundred packages.
        printf 'APT::%s "false";\n' Install-Recommends AutoRemove::{Recommends,Suggests}Important \
            >"$base/etc/apt/apt.conf.d/50no-recommends" &&
        chroot "$base" apt-get update -qq >>"$base.log" 2>&1 &&
        chroot "$base" apt-get install -y --download-only "${DEBS[@]}" >>"$base.log" 2>&1 &&
        echo "$SYSTEM ${DEBS[*]}" >"$base/.whole" && return 0
    echo "cannot create the base system:"
    tail -n 5 "$base.log"
    return 1
}

# With DOMAIN, m1 is only the name of an address, and the host is called host1.DOMAIN.
host_name() { if [ -n "${DOMAIN:-}" ]; then echo "host$1.$DOMAIN"; else echo "m$1"; fi; }

hosts_file() { # COUNT
    echo 127.0.0.1 localhost
    seq "$1" | sed "s/.*/10.0.0.& ${DOMAIN:+host&.$DOMAIN host& }m&/"
}

machines_begin() {
    local i name
    MACHINES=$(mktemp -d /var/tmp/machines.XXXXXX)
    # In memory, dpkg is several times faster, and a reboot does not wait for the disk.
    mount -t tmpfs machines "$MACHINES" || return
    loop_devices=()
    trap machines_end EXIT
    umount -R /sys/fs/cgroup 2>/dev/null || umount -l /sys/fs/cgroup
    mount -t cgroup2 none /sys/fs/cgroup || return
    ip link set lo up
    ip link add lan type bridge && ip link set lan up && ip address add 10.0.0.254/24 dev lan || return
    for i in $(seq "$1"); do
        name=m$i
        mkdir -p "$MACHINES/$name"/{upper,work,root}
        mount -t overlay "$name" "$MACHINES/$name/root" \
            -o "lowerdir=$base,upperdir=$MACHINES/$name/upper,workdir=$MACHINES/$name/work" || return
        # A disk that all of them share.
        mkdir -p "$MACHINES/shared" && mount --bind "$MACHINES/shared" "$MACHINES/$name/root/srv" || return
        host_name "$i" >"$MACHINES/$name/root/etc/hostname"
        hosts_file "$1" >"$MACHINES/$name/root/etc/hosts"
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
    [ ${#loop_devices[@]} = 0 ] || losetup --detach "${loop_devices[@]}"
    umount --lazy "$MACHINES" && rmdir "$MACHINES"
}

has_booted() { [[ $(on "$1" systemctl is-system-running 2>/dev/null) = @(running|degraded) ]]; }

# After a power cut, systemd-nspawn holds the machine's folder a little longer.
is_on_or_free() { first_process "$1" || ! pgrep -f "^systemd-nspawn .*--directory=$MACHINES/$1/"; } >/dev/null

power_on() {
    local name=$1
    eventually is_on_or_free "$name" || return
    machine "$name" >>"$MACHINES/$name/console" 2>&1 </dev/null &
    eventually has_booted "$name" && return
    echo "$name did not boot:"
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

has_rebooted() { # MACHINE OLD-PID
    local pid
    pid=$(first_process "$1") && [ "$pid" != "$2" ] && has_booted "$1"
}

reboot() {
    local before
    before=$(first_process "$1")
    on "$1" systemctl reboot
    eventually has_rebooted "$1" "$before" || { echo "$1 did not reboot"; return 1; }
}

# Installs the agent fence_plug, and executes its requests. $MACHINES/fenced lists the targets.
add_power_switch() {
    local root asked
    for root in "$MACHINES"/m?/root; do
        install -m 755 "$here/fence_plug" "$root/usr/sbin/" && mkdir "$root/var/lib/plugs" &&
            touch "$root/var/lib/plugs"/m{1,2,3} || return
    done
    while sleep 0.1; do
        for asked in "$MACHINES"/m?/root/var/lib/plugs/*.off; do
            [ -e "$asked" ] || continue
            basename "$asked" .off >>"$MACHINES/fenced"
            power_off "$(basename "$asked" .off)"
            rm -f "$asked"
        done
    done &
}

# Installs the resource agent ocf:lab:Guest, whose actions `break_action` makes fail.
install_test_agent() { # MACHINE
    install -D "$here/../../dev/quorate-dev/agents/Guest" "$MACHINES/$1/root/usr/lib/ocf/resource.d/lab/Guest"
}

break_action() { on "$1" install -D /dev/null "/run/lab/$2.$1"; } # MACHINE RESOURCE.ACTION

# The machines share this host's kernel, which sbd must not reset. With /root/broken, sbd fails to start
# with our settings.
run_sbd_without_watchdog() { # MACHINE
    local folder=$MACHINES/$1/root/etc/systemd/system/sbd.service.d
    on "$1" sh -c 'touch /root/sysrq && { [ ! -e /proc/sysrq-trigger ] || mount --bind /root/sysrq /proc/sysrq-trigger; }' &&
        mkdir -p "$folder" &&
        printf '%s\n' '[Service]' 'ExecStartPre=/bin/sh -c "! test -e /root/broken || ! grep -q QUORATE /etc/default/sbd"' ExecStart= \
            'ExecStart=/usr/sbin/sbd -R -w /dev/null -p /run/sbd.pid watch' >"$folder/test.conf"
}

# Follows the installation of sbd. /dev/watchdog9 passes for a watchdog.
prepare_sbd() { # MACHINE
    on "$1" sh -ec 'systemctl disable sbd; mknod /dev/watchdog9 c 1 3
        sed -i "s/^SBD_MOVE_TO_ROOT_CGROUP=.*/SBD_MOVE_TO_ROOT_CGROUP=no/" /etc/default/sbd'
}

# Records in shared/boots when a machine is down: the unit starts before the cluster, and stops after it.
record_boots() { # MACHINE
    cat >"$MACHINES/$1/root/etc/systemd/system/record.service" <<UNIT
[Unit]
Before=corosync.service
[Service]
RemainAfterExit=yes
ExecStart=/bin/sh -c 'echo up $1 >>/srv/boots'
ExecStop=/bin/sh -c 'echo down $1 >>/srv/boots'
[Install]
WantedBy=multi-user.target
UNIT
    on "$1" systemctl enable --now record
}
