# shellcheck shell=bash disable=SC2034  # the scripts next to this one use the variables
# The architectures of the packages, and the download of Debian's packages for them. Source it.

cache=${XDG_CACHE_HOME:-$HOME/.cache}/quorate/cross

fail() {
    echo "${0##*/}: $*" >&2
    exit 1
}

# Sets the names that Rust, conda-forge and QEMU have for an architecture of Debian.
select_architecture() { # amd64|arm64|ppc64el
    arch=$1
    case $arch in
    amd64) cpu=x86_64 platform=linux-64 emulator='' glibc=2.28 ;;
    arm64) cpu=aarch64 platform=linux-aarch64 emulator=qemu-aarch64 glibc=2.28 ;;
    # Any glibc up to 2.28 will do, and not every mirror has 2.28 for POWER.
    ppc64el) cpu=powerpc64le platform=linux-ppc64le emulator=qemu-ppc64le glibc=2.17 ;;
    *) fail "invalid architecture '$arch'; use amd64, arm64 or ppc64el" ;;
    esac
    target=$cpu-unknown-linux-gnu
    build_packages=(gcc)
    [ -z "$emulator" ] || build_packages=("gcc-$cpu-linux-gnu" "libc6-dev-$arch-cross" qemu-user)
}

# Calls `FUNCTION FOLDER ARGUMENT…` to fill a folder of the cache, unless that has succeeded before.
cached() { # FOLDER FUNCTION ARGUMENT…
    [ ! -e "$1.complete" ] || [ ! -d "$1" ] || return 0
    mkdir -p "$cache"
    (
        flock 9
        [ ! -e "$1.complete" ] || [ ! -d "$1" ] || exit 0
        echo "Downloading $1" >&2
        rm -rf "$1" "$1.complete"
        "$2" "$1" "${@:3}" >&2
        touch "$1.complete"
    ) 9>"$1.lock"
}

# Unpacks packages from this machine's sources into a folder. apt gets a state of its own, so this needs
# no root and changes nothing on the machine.
unpack_debian() ( # FOLDER ARCHITECTURE download|install PACKAGE…
    local state package
    state=$(mktemp -d)
    trap 'rm -rf "$state"' EXIT
    mkdir -p "$1" "$state"/{lists,archives}/partial
    local apt=(apt-get -qq -o Dir::State="$state" -o Dir::State::status=/dev/null -o Dir::Cache="$state"
        -o APT::Architecture="$2" -o APT::Architectures="$2" -o APT::Sandbox::User="$(id -un)"
        -o Acquire::Languages=none -o Debug::NoLocking=true)
    "${apt[@]}" update
    (cd "$state/archives" && "${apt[@]}" --yes --download-only --no-install-recommends "${@:3}") ||
        fail "apt cannot download ${*:4} for $2. This needs Debian 12's sources, with its security updates." \
            "If Debian has replaced a version, change it in dev/cross"
    for package in "$state"/archives/*.deb; do
        dpkg-deb --fsys-tarfile "$package" | tar --extract --keep-directory-symlink --directory "$1"
    done
)

from_conda() { # FOLDER PACKAGE…
    command -v micromamba >/dev/null || fail "cannot download ${*:2}: micromamba is missing. Install it from conda-forge"
    micromamba create --yes --quiet --prefix "$1" --override-channels --channel conda-forge "${@:2}" ||
        fail "micromamba cannot install ${*:2}. Run it without --quiet to see why"
}
