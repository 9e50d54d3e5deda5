# shellcheck shell=bash
# The checks of the tests on machines. machines.sh sources it.

# Seconds that any wait may take. It is reached only if a test fails.
DEADLINE=300

# Prints the verdict on a command, and leaves its output in $said.
check() { # WHAT COMMAND…
    said=$("${@:2}" 2>&1) && echo "ok   $1 ($SECONDS s)" && return
    printf 'FAIL %s\n     | %s\n' "$1" "${*:2}"
    tail -n 25 <<<"$said" | sed 's/^/     | /'
    # The test has failed, so later waits need not be long.
    has_failed=1 DEADLINE=90
    return 1
}

all_passed() { [ -z "${has_failed:-}" ]; }

# Like `check`, but a failure ends the test.
must() { check "$@" || abort; }

fail() {
    echo "FAIL $1"
    abort
}

abort() {
    local name
    for name in "$MACHINES"/m?; do
        name=${name##*/}
        echo "--- $name"
        cat "$MACHINES/$name/said" 2>/dev/null
        on "$name" timeout 30 sh -c 'journalctl --no-pager -n 30 -u corosync -u sbd -u "quorate-*"
            tail -n 25 /var/log/pacemaker/pacemaker.log /var/lib/postgresql/*log; crm_mon -1rfA; quorate status; systemctl list-jobs'
    done
    exit 1
}

# Repeats the command until it succeeds.
eventually() { # COMMAND…
    local end=$((SECONDS + DEADLINE))
    until "$@"; do
        [ $SECONDS -lt $end ] || return 1
        sleep 0.3
    done
}

eventually_on() { eventually on "$@"; } # MACHINE COMMAND…

# Succeeds if the command's output matches the pattern.
says() { # MACHINE PATTERN COMMAND…
    local said
    said=$(on "$1" "${@:3}" 2>&1)
    echo "$said"
    grep -q -- "$2" <<<"$said"
}

online() { eventually says "$1" "Online: \[ $2 \]" crm_mon -1; } # MACHINE NODES

# Runs the command that the last check has printed.
as_printed() { # MACHINE SUBCOMMAND OPTION…
    local words
    read -ra words < <(grep -o "quorate cluster $2 .*" <<<"$said")
    on "$1" "${words[@]}" "${@:3}"
}

# Calls FUNCTION MACHINE ARGUMENT… for several machines at the same time.
in_parallel() { # 'MACHINE…' FUNCTION ARGUMENT…
    local name pid started=() status=0
    for name in $1; do
        "$2" "$name" "${@:3}" &
        started+=($!)
    done
    for pid in "${started[@]}"; do wait "$pid" || status=1; done
    return $status
}

# Succeeds if the nodes check their readiness again, and find nothing.
has_no_finding() { # MACHINE
    local found
    found=$(on "$1" quorate doctor --verbose | grep ' readiness: ')
    echo "$found"
    [ -n "$found" ] && ! grep -qv '^ok\|^note' <<<"$found"
}
