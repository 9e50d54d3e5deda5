# shellcheck shell=bash disable=SC2154  # runner.sh sets the variables
# Runs kinds of tests in turn for a given time, and keeps their failures. Source it after runner.sh.
#
# A part of the stage `soak` gets a new seed as its last argument, and its failure is named PART.SEED.
# Only `soak_again` closes a failure: a later success with other timing must not hide it.

soak=target/soak
soak_kinds=''
declare -A parts_of result_of is_dropped

# A kind runs one of its parts in each round.
soak_kind() { # KIND 'PATTERN…'
    select_parts "${parts_in[*]}" "$2" || exit
    soak_kinds+=" $1" parts_of[$1]=${selected[*]}
}

takes_seed() { [[ "${parts_in[soak]:-} " = *" $1 "* ]]; }

stored() { cat "$soak/$1" 2>/dev/null; }
store() { { echo "$2" >"$soak/new" && mv "$soak/new" "$soak/$1"; } || exit; }

open_failures() { find "$soak/open" -type f -name "$1" -printf '%f\n' 2>/dev/null | sort; } # PATTERN

begin_soak() {
    logs=$soak/logs
    mkdir -p "$soak"/{open,last,unfinished} && exec 7>"$soak/lock" || exit
    flock --nonblock 7 && return
    echo "Another soak runs in this clone. See its processes with: fuser -v $soak/lock"
    return 1
}

not_run() { # PART REASON
    printf '%-24s%s\n' "$1" "skipped: $2"
    skipped=$((skipped + 1)) is_dropped[$1]=1 result=skipped
}

# Runs a part, after those that it uses. These run once in a soak.
soak_part() { # PART[.SEED]
    local name=${1%%.*} input before
    for input in ${inputs_of[$name]:-}; do
        [ -n "${result_of[$input]:-}" ] || soak_part "$input"
        [ "${result_of[$input]}" != failed ] || { not_run "$name" "$input has failed"; return; }
    done
    [ "$name" = "$1" ] || command_of[$1]="${command_of[$name]} ${1#*.}"
    before=$passed
    run_part "$1" 7>&-
    result_of[$1]=$result
    case $result in
    failed) { echo "$(date '+%F %R') at $(git describe --always --dirty --exclude '*')" && cat "$logs/$1.log"; } >"$soak/open/$1" || exit ;;
    skipped) [ "$passed" != "$before" ] || is_dropped[$name]=1 ;;
    passed) rm -f "$logs/$1.log" ;;
    esac
}

# Sets `next` to the first name after the given one, in a circle.
name_after() { # NAME 'NAME…'
    local circle=" $2 $2 "
    [[ $circle != *" $1 "* ]] || circle=${circle#*" $1 "}
    read -r next _ <<<"$circle"
}

soak_turn() { # KIND
    local turn name seed limit=1
    turn=$(stored "unfinished/$1")
    if [[ " ${parts_of[$1]} " != *" ${turn%%.*} "* ]]; then
        name_after "$(stored "last/$1")" "${parts_of[$1]}"
        turn=$next
        if takes_seed "$turn"; then
            seed=$(($(stored seed) + 100000))
            seed=$((seed > EPOCHSECONDS * 100000 ? seed : EPOCHSECONDS * 100000))
            store seed $seed
            turn+=.$seed
        fi
        store "unfinished/$1" "$turn"
    fi
    name=${turn%%.*}
    # A fault that fails every seed must not fill the list.
    ! takes_seed "$name" || limit=10
    if [ -z "${is_dropped[$name]:-}" ]; then
        if [ "$(open_failures "${turn/.*/.*}" | wc -l)" -lt $limit ]; then
            soak_part "$turn"
        else
            not_run "$name" 'repeat its open failures first'
        fi
    fi
    store "last/$1" "$name"
    store kind "$1"
    rm "$soak/unfinished/$1"
}

can_soak() { # KIND…
    local kind name
    for kind; do
        for name in ${parts_of[$kind]}; do [ -n "${is_dropped[$name]:-}" ] || return 0; done
    done
    return 1
}

# Fails if a failure is open.
soak_report() {
    local name count=0
    for name in $(open_failures '*'); do
        count=$((count + 1))
        echo "$name failed on $(head -n 1 "$soak/open/$name"). Its output is in $soak/open/$name."
        sed -nE 's/^[ |]*again: /    one case: /p' "$soak/open/$name" | head -n 5
        echo "    again:    make soak AGAIN=$name"
    done
    echo "Open failures: $count"
    [ $count = 0 ]
}

# Without a time, it uses what the last soak has left.
run_soak() { # TIME 'PATTERN…'
    local -A unit=([s]=1 [m]=60 [h]=3600 [d]=86400)
    local left end kinds
    left=$(stored left)
    if [[ $1 =~ ^([0-9]{1,6})([smhd]?)$ ]]; then
        left=$((10#${BASH_REMATCH[1]} * ${unit[${BASH_REMATCH[2]:-s}]}))
    elif [ -n "$1" ] || [ "${left:-0}" -le 0 ]; then
        echo 'Set TIME to a number of seconds, or to a time such as 30m, 8h or 2d.' >&2
        return 64
    fi
    select_parts "$soak_kinds" "${2:-*}" && begin_soak || return
    kinds=("${selected[@]}") end=$((SECONDS + left))
    echo "No part starts after $(date -d "$left seconds" '+%F %R'). After Ctrl-C, make soak continues."
    while store left $((end - SECONDS)) && [ $SECONDS -lt $end ] && can_soak "${kinds[@]}"; do
        name_after "$(stored kind)" "${kinds[*]}"
        soak_turn "$next"
    done
    summary
    soak_report
}

soak_again() { # 'PATTERN…'
    local name names open
    open=$(open_failures '*' | xargs)
    select_parts "$open" "$1" 2>/dev/null || { echo "$1 is not among the open failures: ${open:-none}" >&2; return 64; }
    begin_soak || return
    names=("${selected[@]}")
    for name in "${names[@]}"; do
        if [ -n "${command_of[${name%%.*}]:-}" ]; then soak_part "$name"; else not_run "$name" 'no such part'; fi
        [ "$result" != passed ] || rm "$soak/open/$name"
    done
    summary
    soak_report
}
