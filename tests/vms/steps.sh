# shellcheck shell=bash disable=SC2154,SC2034  # the scripts that source it set `here` and `folder`, and use `address`
# The steps and the client that the tests and the measurements on virtual machines share.

# shellcheck source=tests/vms/vms.sh
. "$here/vms.sh"
address=10.98.0.100
# An emulated processor that also runs storage needs a long token timeout.
TOKEN=${TOKEN:-10000}

fail() {
    local machine
    echo "FAIL $1"
    for machine in "$folder"/v?; do
        on "${machine##*/}" 'crm_mon -1rf; journalctl --no-pager -o short-precise' >"$machine/journal" 2>&1
    done
    echo "The machines' consoles, events and journals are in $folder"
    [ -z "${HOLD:-}" ] || sleep infinity
    exit 1
}

must() { # WHAT COMMAND…
    said=$("${@:2}" 2>&1) || { tail -n 20 <<<"$said"; fail "$1"; }
    echo "ok   $1 ($SECONDS s)"
}

# Seconds that any wait may take. It allows for an emulated processor.
DEADLINE=900

# Repeats a command until it succeeds, and prints its last output.
eventually() { # COMMAND…
    local end=$((SECONDS + DEADLINE)) output
    until output=$("$@" 2>&1); do
        [ $SECONDS -lt $end ] || { echo "$output"; return 1; }
        sleep 2
    done
    echo "$output"
}

refuses() { ! "$@"; }
now() { date +%s.%2N; }

on_all() { # LINE
    local name jobs=()
    for name in "${nodes[@]}"; do
        on "$name" "$1" &
        jobs+=($!)
    done
    for name in "${jobs[@]}"; do wait "$name" || return; done
}

# Loads the configuration on standard input.
configure() { on v1 "crm configure load update - <<'END'"$'\n'"$(cat)"$'\nEND'; }

is_idle() { on "$1" "crm_resource --wait --timeout ${DEADLINE}s"; }
is_online() { on "$1" "crm_mon -1 | grep ' Online: .* $2 '"; } # ASKED NODE

# The events of a machine after a time.
events_since() { events "$1" | awk -v since="$2" '$1 > since'; } # MACHINE TIME
has_event() { events_since "$1" "$2" | grep -m 1 " $3\$"; }      # MACHINE TIME EVENT

# The kernel stops, and the machine stays on.
crash() { on "$1" "systemd-run --on-active=1 --timer-property=AccuracySec=1ms sh -c 'echo c >/proc/sysrq-trigger'"; }
has_crashed() { grep -q 'Kernel panic' "$folder/$1/console"; }

# All processes stop, while the kernel and the watchdog go on. Without SECONDS, they do not continue.
freeze() { # MACHINE [SECONDS]
    on "$1" "systemd-run --quiet bash -c 'sleep 1; kill -STOP -1; sleep ${2:-infinity}; kill -CONT -1'"
}

# An idle ring's last token may be older than the pause, so a longer pause can count as a loss.
short_pause() { awk -v token="$TOKEN" 'BEGIN {printf "%.1f", token * 2.2 * 5 / 6 / 1000}'; }

has_all_votes() { on "$1" 'corosync-quorumtool -s | grep "Total votes: *3"'; }

boot_machines() { # NODES [MACHINES]
    local name
    rm -rf "$folder" && mkdir -p "$folder" && vms_begin "$folder" "${2:-$1}" || exit 1
    mapfile -t nodes < <(seq -f v%g "$1")
    for name in "${nodes[@]}"; do must "$name boots" eventually is_up "$name"; done
}

create_cluster() { # NODES [MACHINES]
    local name join
    boot_machines "$@"
    must 'a cluster is created' on v1 "quorate cluster create vms --token $TOKEN --yes"
    for name in "${nodes[@]:1}"; do
        join=$(grep -o 'quorate cluster join .*' <<<"$said")
        must "$name joins" on "$name" "$join --yes"
    done
    must 'operations get time' configure <<<$'op_defaults timeout=240s\nrsc_defaults resource-stickiness=100'
}

add_witness() { # MACHINE OPTION…
    must "$1 boots" eventually is_up "$1"
    must 'the witness is set up' on "$1" 'quorate witness setup'
    must 'the witness is added' on v1 "$(grep -o 'quorate cluster add-witness .*' <<<"$said") ${*:2}"
}

# ---- the client

# Lines of "TIME NODE RECORD".
acknowledged=$folder/acknowledged

start_client() { "$here/ledger.py" write "$1" "$2" >>"$acknowledged" & } # ADDRESS NAME
last_server() { tail -n 1 "$acknowledged" | cut -d ' ' -f 2; }

# Succeeds if the nodes that match NODE have acknowledged 20 records after TIME. Prints the first.
has_served() { # NODE TIME
    awk -v node="$1" -v since="$2" '$1 > since && $2 ~ node && ++count == 1; END {exit count < 20}' "$acknowledged"
}

# Prints the most seconds without an acknowledgement, from the last one before TIME.
downtime() { # TIME
    awk -v since="$1" '$1 > since && $1 - last > longest {longest = $1 - last} {last = $1}
        END {printf "%.1f", longest}' "$acknowledged"
}

report_downtime() { echo "     the service was down for $(downtime "$1") s"; } # TIME
