# shellcheck shell=bash
# Three machines with nginx, and the faults that the service `web` on 10.0.0.100 must survive.

# As after any installation, nginx runs and is enabled. Its page names the machine.
install_nginx() { # MACHINE EXECUTABLE
    install_executable "$1" "$2" && install_packages "$1" nginx psmisc resource-agents &&
        on "$1" sh -c 'hostname | tee /var/www/html/index.html >/var/www/html/health && systemctl enable --now nginx'
}

begin_cluster_with_nginx() { # EXECUTABLE [INSTALLER]
    machines_begin 3 || exit 1
    must 'Quorate and nginx are installed' in_parallel 'm1 m2 m3' "${2:-install_nginx}" "$1"
    add_power_switch
    must 'a cluster is created' on m1 quorate cluster create shop --token 10000 --yes
    must 'm2 joins' as_printed m2 join --yes
    must 'm3 joins' as_printed m3 join --yes
    must 'it has fencing' on m1 sh -c 'crm configure primitive plugs stonith:fence_plug \
        params pcmk_host_list="m1 m2 m3" && crm configure property stonith-enabled=true'
}

# Runs `quorate service` on m1. TRANSCRIPT names a file that collects the outputs.
exits() { # STATUS PATTERN ARGUMENT…
    local output status
    output=$(on m1 quorate service "${@:3}" 2>&1)
    status=$?
    echo "$output"
    [ -z "${TRANSCRIPT:-}" ] || printf '$ quorate service %s\n%s\n' "${*:3}" "$output" >>"$TRANSCRIPT"
    [ "$status" = "$1" ] && tr '\n' ' ' <<<"$output" | grep -qE -- "$2"
}
each() { on m1 "$@" && on m2 "$@" && on m3 "$@"; }

# Prints the machine that a client reaches.
server() { curl --noproxy '*' --silent --fail --max-time 1 "http://${1:-10.0.0.100}/"; }
is_served_by() { [ "$(server "${2:-}")" = "$1" ]; } # MACHINE [HOST]
has_left() { server | grep -v "$1"; }               # MACHINE
# Prints one word for each machine.
nginx_is() { for m in m1 m2 m3; do on "$m" systemctl "is-$1" nginx; done | xargs; } # active|enabled
answers() {
    local active
    active=$(server) && says "$active" "^web  *answers  *$active" quorate status &&
        on "$active" crm_resource --wait --timeout "${DEADLINE}s" && is_served_by "$active" &&
        [ "$(nginx_is active 2>/dev/null | grep -ow active)" = active ]
}
nginx_process() { on "$1" systemctl show --value --property MainPID nginx; }
has_new_process() { [ "$(nginx_process "$1")" != "$2" ] && answers; }
recovers_from() { # SIGNAL MACHINE
    local before
    before=$(nginx_process "$2")
    # An earlier crash would count as a failed start.
    eventually on "$2" sh -c "! grep -qas '[w]atch.nginx' /proc/[0-9]*/cmdline" &&
        on "$2" systemctl kill --signal "$1" nginx
    eventually has_new_process "$2" "$before"
}
break_nginx() { echo nonsense >"$MACHINES/$1/root/etc/nginx/conf.d/broken.conf"; }
repair_nginx() { rm "$MACHINES/$1/root/etc/nginx/conf.d/broken.conf" && on "$1" crm resource cleanup web; }
update_nginx() { on "$1" apt-get install -y --reinstall nginx nginx-common; }
is_disabled_everywhere() { [ "$(nginx_is enabled)" = 'disabled disabled disabled' ]; }

web_survives_faults() {
    local active
    must 'web answers, and one nginx runs' eventually answers
    check '  no node starts it at boot' eventually is_disabled_everywhere
    active=$(server)
    check 'it survives a kill' recovers_from KILL "$active"
    check 'it survives a hang' recovers_from STOP "$active"
    must '  both times on its node' is_served_by "$active"
    on m1 crm resource cleanup web >/dev/null
    break_nginx "$active"
    check 'it survives a broken configuration there' recovers_from KILL "$active"
    check '  on another node' has_left "$active"
    check '  the node is repaired' repair_nginx "$active"
    check 'the package is updated on all nodes' in_parallel 'm1 m2 m3' update_nginx
    check '  web answers, and one nginx runs' eventually answers
    check '  no node starts it at boot' is_disabled_everywhere
    check 'no node was fenced' test ! -e "$MACHINES/fenced"
    active=$(server)
    power_off "$active"
    check 'it survives a power cut' eventually has_left "$active"
    power_on "$active"
    check '  the node returns' online "$active" 'm1 m2 m3'
    check '  web answers, and one nginx runs' eventually answers
}
