# shellcheck shell=bash
# A replicated database that is set up by a page of the manual, and a client that writes numbers to it.
# Source it after machines.sh. The test defines $page, $address and these functions:
#
#   write_number N    succeeds if the database has acknowledged N
#   stored_numbers    prints all numbers in the database
#   is_replicated     succeeds if both other nodes can take over

names=(m1 m2 m3)
version=17
[ "$SUITE" = bookworm ] && version=15

# Prints a code block of the page, with the machines' names and their version of PostgreSQL.
block() { # HEADING NUMBER
    local blocks
    mapfile -d '' blocks < <(sed -n "/^## $1/,/^## /p" "$manual/${page:?}" | code_blocks)
    [ "$2" -le ${#blocks[@]} ] || { echo "$page has no code block $2 under $1" >&2; return 1; }
    echo "${blocks[$2 - 1]//postgresql\/15/postgresql/$version}"
}

follow() { # MACHINE HEADING NUMBER [SED-SCRIPT]
    local lines
    lines=$(block "$2" "$3" | sed "${4:-}") && on "$1" bash -ec "cd /root; $lines"
}

# The section's first block is the file, and its second the command.
apply_section() { # HEADING FILE
    block "$1" 1 >"$MACHINES/m1/root/root/$2" && follow m1 "$1" 2 's/apply/& --yes/'
}

create_cluster() {
    local name
    must 'a cluster is created' on m1 quorate cluster create db --token 5000 --yes
    for name in m2 m3; do must "  $name joins" as_printed $name join --yes; done
    must '  a fence device is added' on m1 quorate cluster add-fence fence_plug --node m1 --node m2 --node m3
}

primary() {
    local name
    for name in "${names[@]}"; do
        says "$name" inet ip -oneline address show to "${address:?}" >/dev/null && echo "$name" && return
    done
    return 1
}

# Prints the next node, or the first after the last.
after() { printf '%s\n' "${names[@]}" "${names[0]}" | grep -x -m1 -A1 "$1" | tail -n 1; }

start_client() {
    local n=0
    : >"$MACHINES/written"
    while sleep 0.1; do
        n=$((n + 1))
        write_number $n >/dev/null 2>&1 && echo "$n $EPOCHREALTIME" >>"$MACHINES/written"
    done &
    judged=1
    must 'a client writes' client_writes
}

acknowledged() { wc -l <"$MACHINES/written"; }
has_written() { [ "$(acknowledged)" -ge "$1" ]; }
client_writes() { eventually has_written $(($(acknowledged) + 10)); }

# Also prints the client's longest pause since the last call.
nothing_is_lost() {
    local count lost pause
    must '  the client writes' client_writes
    count=$(acknowledged)
    lost=$(head -n "$count" "$MACHINES/written" | cut -d' ' -f1 | sort | comm -23 - <(eventually stored_numbers | sort) | wc -l)
    pause=$(tail -n "+$judged" "$MACHINES/written" |
        awk 'NR > 1 && $2 - last > most { most = $2 - last } { last = $2 } END { printf "%.1f", most }')
    judged=$count
    must "  $lost of $count acknowledged writes are lost; longest pause $pause s" test "$lost" = 0
}

has_no_job() { on "$1" sh -c 'cibadmin -Q >/root/cib && ! grep quorate-job /root/cib && crm_resource --wait'; }

# Checks which nodes were fenced since the last call, and that all three replicate.
recovers() { # [FENCED-NODE]
    must '  both other nodes can take over' eventually is_replicated
    must '  the cluster is idle' eventually has_no_job "${names[0]}"
    nothing_is_lost
    must "  fenced: ${1:-no node}" test "$(sort -u "$MACHINES/fenced" 2>/dev/null | xargs)" = "${1:-}"
    rm -f "$MACHINES/fenced"
}

moves() { # HEADING
    local target
    target=$(after "$(primary)")
    must "the primary moves to $target" follow "${names[0]}" "$1" 1 "s/m2/$target/"
    must '  the cluster is idle' eventually has_no_job "$target"
    must '  it has stayed there' test "$(primary)" = "$target"
}

boot() { must "  $* booted" in_parallel "$*" power_on; }

cut_all() { in_parallel "${names[*]}" power_off; }
