# shellcheck shell=bash disable=SC2154  # runner.sh sets the variables
# Runs the parts of the stage `release`, and records on which commit each has passed. Source it after
# runner.sh, with the release's `version`.
#
# A result also holds for later commits, except those of `ci`, `packages`, `packages-ARCH` and `checksums`.
# Most parts test the packages, so they do not run unless those are of the current commit.
# Several runs may work on different parts at the same time.

release=target/releases/$version
declare -A has_run is_exclusive is_from_source

# These replace what other parts test, or measure time.
exclusive() { for name; do is_exclusive[$name]=1; done; }
exclusive ci packages

# These compile their own programs, and need no packages.
from_source() { for name; do is_from_source[$name]=1; done; }

# Sets `state` to passed, failed, skipped, unfinished, outdated or `not run`.
read_record() { # NAME
    state='not run' commit='' seconds=''
    [ ! -s "$release/results/$1" ] || read -r state commit seconds <"$release/results/$1"
    [ "$state" = passed ] || return 0
    case $1 in
    ci) [ "$commit" = "$head" ] ;;
    packages | packages-* | checksums) [ "$commit" = "$head" ] && has_files "$1" ;;
    *) git merge-base --is-ancestor "$commit" "$head" 2>/dev/null ;;
    esac || state=outdated
}

has_passed() { read_record "$1" && [ "$state" = passed ]; }

# Fails unless all parts have passed.
release_report() {
    local name count=0 open=0
    head=$(git rev-parse HEAD) || return
    echo "Quorate $version at ${head:0:8}"
    for name in ${parts_in[release]}; do
        has_passed "$name" || open=$((open + 1))
        count=$((count + 1))
        printf '  %-24s%-12s%-9s%8s\n' "$name" "$state" "${commit:0:8}" "${seconds:+$seconds s}" | sed 's/ *$//'
    done
    echo "$((count - open)) of $count parts have passed."
    [ $open = 0 ]
}

is_committed() {
    local changes
    changes=$(git status --short) && [ -z "$changes" ] && [ "$(git rev-parse HEAD)" = "$head" ] && return
    echo "The files differ from commit ${head:0:8}, so no result can be recorded for it."
    echo "Commit them and run this again, or try a part with: make part PART=NAME"
    head -n 10 <<<"$changes"
    return 1
}

lock() { # NAME
    local mode=--shared
    [ -z "${is_exclusive[$1]:-}" ] || mode=--exclusive
    exec 7>"$release/locks/$1" 8>"$release/lock" || exit
    flock --nonblock 7 && flock --nonblock $mode 8 && return
    printf '%-24s%s\n' "$1" "not run, because of another run in this clone. See its processes with: fuser -v $release/lock"
    return 1
}

run_recorded() { # NAME
    lock "$1" || return
    echo "unfinished $head" >"$release/results/$1" || exit
    has_run[$1]=1
    run_part "$1"
    is_committed || exit
    echo "$result $head $took" >"$release/results/$1" || exit
    release_report >"$release/report.txt"
    flock --unlock 7 && flock --unlock 8
    [ "$result" = passed ]
}

# Runs a part after those that it uses. None of these is tried twice.
run_with_inputs() { # NAME
    local input
    for input in ${inputs_of[$1]:-}; do
        has_passed "$input" || { [ -z "${has_run[$input]:-}" ] && run_recorded "$input"; } ||
            { printf '%-24s%s\n' "$1" "not run, because $input has not passed"; return 1; }
    done
    run_recorded "$1"
}

# Runs the named parts, or else those that have not passed.
run_release() { # 'PATTERN…'
    local name status=0
    head=$(git rev-parse HEAD) && select_parts "${parts_in[release]}" "${1:-*}" && is_committed || return
    mkdir -p "$release"/{results,locks} || return
    logs=$release/logs
    echo "The output of each part goes to $logs. After Ctrl-C, make release continues with that part."
    run_stages tools || return
    for name in "${selected[@]}"; do
        if [ -z "$1" ] && has_passed "$name"; then continue; fi
        if [[ $name = @(ci|packages) ]]; then
            run_recorded "$name" || { status=1; break; }
        else
            [ -n "${is_from_source[$name]:-}" ] || has_passed packages || run_recorded packages || { status=1; break; }
            run_with_inputs "$name" || status=1
        fi
    done
    echo
    release_report | tee "$release/report.txt"
    return $status
}
