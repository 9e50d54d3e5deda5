# shellcheck shell=bash disable=SC2154  # .ci/steps sets `packages` and `profile`
# The parts for glibc 2.28 and for other architectures. Source it after parts.sh.

needs_toolchain() { # ARCH
    local names
    [ "$(uname -m)" = x86_64 ] || { skip 'the toolchains need x86-64'; return; }
    read -ra names < <(. dev/cross/common.sh && select_architecture "$1" && echo "${build_packages[*]}") &&
        install_all "${names[@]}" binutils rpm python3
}

needs_kernel() { install_all qemu-system-arm qemu-system-ppc cpio kmod; }

portable_packages() { # ARCH [next]
    unset "${!CARGO_PROFILE_@}"
    needs_toolchain "$1" && build_packages "PROFILE=$profile ARCH=$1" deb rpm sbom "${@:2}" &&
        dev/cross/check "$1" "$packages"
}

packages_for() { # ARCH
    local packages=$packages/$1
    portable_packages "$1" && sha256sum "$packages"/{deb,rpm}/* "$packages"/*.json >"$packages/sums"
}

old_glibc() {
    local program=$quorate
    # The other parts of `make part` test a build for this machine's glibc.
    if [ "$profile" = dev ]; then
        program=target/cross/amd64/debug/quorate
        needs_toolchain amd64 && make PROFILE=dev ARCH=amd64 all || return
    fi
    install_all patchelf && dev/cross/old-glibc "$program"
}

formats() { needs_toolchain "$1" && needs_kernel && dev/cross/with "$1" dev/cross/formats "$1"; }

demo_on() { # ARCH
    local folder=target/cross/demo-$1
    needs_kernel && rm -rf "$folder" && mkdir -p "$folder" && unpack_tree "$packages/$1/deb" "$folder/tree" &&
        cp dev/cross/demo "$folder/run" && dev/cross/boot "$1" "$folder" && rm -r "$folder"
}

# Leaves out `next`, which is not shipped. Only `make part` lacks the first list of dependencies.
checksums() {
    [ "$profile" = release ] || make sbom PACKAGES="$packages" || return
    (cd "$packages" && sha256sum {,arm64/,ppc64el/}{deb/*,rpm/*,quorate.cdx.json} >SHA256SUMS.new &&
        mv SHA256SUMS{.new,} && cat SHA256SUMS)
}
