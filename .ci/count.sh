# shellcheck shell=bash
# Runs the parts of the chosen tiers and counts the results. Source it; `tiers` lists the tiers.
#
#   part TIER,… NAME COMMAND…   runs a part if one of its tiers is chosen
#   skip REASON                 in a part: records what cannot run on this machine. Returns 77; a part
#                               that returns this status counts as skipped
#   explain_failure             in a part: its input is printed again before the last line, for readers
#                               who get only the end of the log
#   in_background COMMAND…      runs parts while the script continues
#   finish_background           waits for these parts and prints their output
#   summary                     prints the last line

# Results are files because background parts run in subshells.
results=$(mktemp -d) || exit
touch "$results"/{passed,failed,skipped,why}
current='' background=()

clean_up() {
    local pid
    for pid in "${background[@]}"; do kill -- "-$pid" 2>/dev/null; done
    rm -rf "$results"
}
trap clean_up EXIT

chosen() { # TIER,…
    local tier
    for tier in ${1//,/ }; do
        case " ${tiers[*]} " in *" $tier "*) return 0 ;; esac
    done
    return 1
}

part() {
    local name=$2 start=$SECONDS result
    chosen "$1" || return 0
    shift 2
    current=$name
    echo "---- $name"
    "$@"
    case $? in
        0) result=ok && echo "$name" >>"$results/passed" ;;
        77) result=skipped ;;
        *) result=FAILED && echo "$name" >>"$results/failed" ;;
    esac
    echo "---- $name: $result ($((SECONDS - start)) s)"
}

skip() {
    echo "skipped: $1"
    echo "$current: $1" >>"$results/skipped"
    return 77
}

explain_failure() { cat >>"$results/why"; }

in_background() {
    # Job control gives the command its own process group, which `clean_up` can kill.
    set -m
    "$@" >"$results/log.${#background[@]}" 2>&1 </dev/null &
    set +m
    background+=($!)
}

finish_background() {
    local index
    for index in "${!background[@]}"; do
        wait "${background[index]}" || echo "background parts ended with status $?" >>"$results/failed"
        cat "$results/log.$index"
    done
    background=()
}

summary() {
    local line skipped
    cat "$results/why"
    sed 's/^/failed: /' "$results/failed"
    line="$(wc -l <"$results/passed") passed, $(wc -l <"$results/failed") failed"
    mapfile -t skipped <"$results/skipped"
    if [ ${#skipped[@]} -gt 0 ]; then
        line+=", ${#skipped[@]} skipped: $(printf '%s; ' "${skipped[@]}")"
    fi
    echo "${line%; }"
    [ ! -s "$results/failed" ]
}
