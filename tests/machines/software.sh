# shellcheck shell=bash
# Installs software on machines as a reader of the manual would. machines.sh sources it.

manual=$(dirname "$(realpath "${BASH_SOURCE[0]}")")/../../docs

# Prints the first command that installs packages in a section of docs/install.md, without `sudo`.
install_command() { # HEADING
    sed -nE "/^## $1/,/^## /s/^ +sudo apt(-get)? install/apt-get install -y/p" "$manual/install.md" |
        grep -m 1 .
}

# Any other package could hide that the manual or a dependency is incomplete.
install_packages() { # MACHINE PACKAGE…
    local package
    for package in "${@:2}"; do
        grep -qE "\`$package\`|apt(-get)? install.* $package( |\$)" "$manual"/*.md ||
            { echo "the manual does not name the package $package"; return 1; }
    done
    on "$1" apt-get install -y --autoremove "${@:2}"
}

follow_manual() { # MACHINE HEADING
    local command
    command=$(install_command "$2") || { echo "docs/install.md has no command under $2"; return 1; }
    on "$1" sh -c "$command --autoremove"
}

# The machines have no network, so apt must read only our repository, and keep Debian's lists.
OFFLINE=(-o Dir::Etc::sourcelist=/dev/null -o APT::Get::List-Cleanup=0)

# Prints the command of a page's first example that begins with this text.
example() { # PAGE BEGIN
    sed -n 's/^node[1-3]# //p' "$manual/$1" | awk -v begin="$2" 'index($0, begin) == 1' | grep -m 1 . ||
        { echo "docs/$1 has no example of $2" >&2; return 1; }
}

# Runs that command, and answers apt's questions. apt also removes what only the replaced packages needed.
run_example() { # MACHINE PAGE BEGIN
    local command
    command=$(example "$2" "$3") || return
    command=${command//trixie/$SUITE}
    command=${command//\/path\/to\/deb//packages}
    case $command in
    'apt-get update') command+=" ${OFFLINE[*]}" ;;
    apt-get*) command+=' -y --autoremove' ;;
    esac
    on "$1" sh -c "$command" </dev/null
}

# Provides the program with which `follow_example` compares.
unpack_test_tools() { dpkg-deb --extract "$1"/quorate-tests_*.deb "$MACHINES/tools"; } # DEBS

# Like `run_example`, and the output must be that of the page.
follow_example() { # MACHINE PAGE BEGIN
    local output status
    output=$(run_example "$@" 2>&1)
    status=$?
    echo "$output"
    [ $status = 0 ] && sed 's/\r$//; s/\<m\([1-3]\)\>/node\1/g' <<<"$output" |
        "$MACHINES/tools/usr/bin/quorate-dev" lab-shown "$manual/$2" "$(example "$2" "$3")"
}

copy_packages() { mkdir -p "$MACHINES/$1/root/packages" && cp "$2"/* "$MACHINES/$1/root/packages/"; } # MACHINE DEBS

add_repository() { # MACHINE DEBS
    copy_packages "$1" "$2" &&
        echo 'deb [trusted=yes] file:/packages ./' >"$MACHINES/$1/root/etc/apt/sources.list.d/quorate.list" &&
        on "$1" apt-get update -qq "${OFFLINE[@]}"
}

upgrade_packages() { # MACHINE DEBS
    add_repository "$1" "$2" && run_example "$1" update.md 'apt-get dist-upgrade'
}

back_to_debian() { # MACHINE
    run_example "$1" replace-debian.md 'rm ' && run_example "$1" replace-debian.md 'apt-get install'
}

is_ours() { says "$1" Quorate sh -c "$2 --version || $2 -v"; } # MACHINE COMMAND
is_debians() { on "$1" test -x "/usr/sbin/$2" && ! is_ours "$@"; }

install_executable() { # MACHINE QUORATE
    follow_manual "$1" 'Without packages' && install -m 755 "$2" "$MACHINES/$1/root/root/quorate" &&
        on "$1" /root/quorate install
}

# Prints the code blocks of the page on standard input, with the machines' names. Each ends with a zero byte.
code_blocks() {
    awk '
        function end() { if (text) printf "%s%c", text, 0; text = "" }
        /^```/ { end(); is_fenced = !is_fenced; next }
        is_fenced { text = text $0 "\n"; next }
        sub(/^    /, "") { text = text $0 "\n"; next }
        { end() }
        END { end() }' | sed 's/\<node\([1-3]\)\>/m\1/g'
}
