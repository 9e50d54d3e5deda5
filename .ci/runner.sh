# shellcheck shell=bash
# Runs parts, one at a time, and counts their tests. Source it.
#
# A part is a command whose output goes to a log. These lines of the log have a meaning:
#
#   N passed, M failed    the last one counts the part's tests. Otherwise the lines `ok …` do
#   skipped: REASON       something could not run here. A part that ran nothing also exits with 77
#   FAIL …                is shown with the lines that follow it

declare -A command_of parts_in inputs_of
logs=target/logs
passed=0 failed=0 skipped=0 running=''

part() { # STAGE NAME COMMAND…
    parts_in[$1]+=" $2"
    command_of[$2]=$(printf '%q ' "${@:3}")
}

# A part uses what other parts have built.
# shellcheck disable=SC2034  # release.sh reads it
uses() { inputs_of[$1]=${*:2}; } # NAME PART…

skip() { # REASON
    echo "skipped: $1"
    return 77
}

# Ends the whole process group of the part, and waits until it has cleaned up.
interrupt() {
    local end=$((SECONDS + 30))
    if [ -n "$running" ] && kill -- "-$running" 2>/dev/null; then
        while [ $SECONDS -lt $end ] && kill -0 -- "-$running" 2>/dev/null; do sleep 0.1; done
        kill -KILL -- "-$running" 2>/dev/null
    fi
    echo interrupted
    exit 130
}
trap interrupt INT TERM HUP

# Sets `result` to passed, skipped or failed, and `took` to the seconds. One skip makes it skipped.
run_part() { # NAME
    local log=$logs/$1.log begun=$SECONDS status good bad skips
    mkdir -p "$logs"
    printf '%-24s' "$1"
    # Job control gives the part its own process group.
    set -m
    eval "${command_of[$1]}" >"$log" 2>&1 </dev/null &
    running=$!
    set +m
    wait "$running"
    status=$? running='' took=$((SECONDS - begun))

    read -r good bad < <(awk '/^ok /{ok++} /^[0-9]+ passed, [0-9]+ failed/{last = $1 " " $3}
        END {print last ? last : ok + 0 " 0"}' "$log")
    mapfile -t skips < <(sed -nE 's/^(skipped|SKIPPED): //p' "$log")
    result=passed
    [ ${#skips[@]} = 0 ] || result=skipped
    if [[ $bad != 0 || $status != 0 && $status$result != 77skipped ]]; then
        result=failed bad=$((bad ? bad : 1))
    elif [ $result = passed ]; then
        good=$((good ? good : 1))
    fi
    passed=$((passed + good)) failed=$((failed + bad)) skipped=$((skipped + ${#skips[@]}))
    printf '%5d s  %d passed%s\n' $took "$good" "$([ "$bad" = 0 ] || echo ", $bad FAILED")"
    [ ${#skips[@]} = 0 ] || printf '%s\n' "${skips[@]}" | sort | uniq -c | sed -E 's/^ *([0-9]+) (.*)/skipped: \2 (\1)/'
    [ $result = failed ] || return 0
    { grep -a -m 4 -A 110 '^FAIL ' "$log" || tail -n 60 "$log"; } | grep -av '^ok ' | cut -c 1-400 | sed 's/^/    /'
    echo "    The whole output is in $log."
}

# Runs all parts of a stage, but no stage after one that has failed.
run_stages() { # STAGE…
    local stage name
    for stage; do
        for name in ${parts_in[$stage]:?no such stage}; do run_part "$name"; done
        [ $failed = 0 ] || return
    done
}

# Sets `selected` to the names that match one of the patterns, in their order.
select_parts() { # 'NAME…' 'PATTERN…'
    local name pattern patterns all
    local -A has_match
    read -ra patterns <<<"$2"
    read -ra all <<<"$1"
    selected=()
    for name in "${all[@]}"; do
        for pattern in "${patterns[@]}"; do
            # shellcheck disable=SC2053
            [[ $name = $pattern ]] || continue
            has_match[$pattern]=1
            [[ " ${selected[*]} " = *" $name "* ]] || selected+=("$name")
        done
    done
    for pattern in "${patterns[@]:-(none)}"; do
        [ -z "${has_match[$pattern]:-}" ] || continue
        echo "Unknown part $pattern. Set PART to some of: ${all[*]}" | fold -s -w 100 >&2
        return 64
    done
}

summary() {
    echo "$passed passed, $failed failed$([ $skipped = 0 ] || echo ", $skipped skipped")"
    [ $failed = 0 ]
}
