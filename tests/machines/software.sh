# shellcheck shell=bash
# Installs software on machines as a reader of the manual would. machines.sh sources it.

manual=$(dirname "$(realpath "${BASH_SOURCE[0]}")")/../../docs

# Prints the first command that installs packages in a section of docs/install.md, without `sudo`.
install_command() { # HEADING
    sed -nE "/^## $1/,/^## /s/^ +sudo apt(-get)? install/apt-get install -y/p" "$manual/install.md" |
        sed -n "s/bookworm/$SUITE/g; 1p" | grep .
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

add_repository() { # MACHINE DEBS
    local root=$MACHINES/$1/root
    mkdir -p "$root/packages" && cp "$2"/* "$root/packages/" &&
        echo 'deb [trusted=yes] file:/packages ./' >"$root/etc/apt/sources.list.d/quorate.list" &&
        on "$1" apt-get update -qq -o Dir::Etc::sourcelist=/dev/null -o APT::Get::List-Cleanup=0
}

# Also removes what only the replaced packages needed.
upgrade_packages() { # MACHINE DEBS
    add_repository "$1" "$2" && on "$1" apt-get dist-upgrade -y --autoremove </dev/null
}

back_to_debian() { # MACHINE
    rm "$MACHINES/$1/root/etc/apt/sources.list.d/quorate.list" && follow_manual "$1" 'Back to'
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
