# shellcheck shell=bash
# Keeps what does not depend on the commit under test between runs. Source it.

cache=${XDG_CACHE_HOME:-$HOME/.cache}/quorate

# Debian's systems, our earlier releases and, for a new clone, the compiled crates of other projects.
use_cache() {
    local folder
    # Several runs of `make release` can start in one clone.
    flock 9 || return
    for folder in systems machines released; do
        [ -e target/$folder ] || { mkdir -p "$cache/$folder" && ln -sfn "$cache/$folder" target/$folder; } || return
    done
    folder=$(crates_folder)
    [ -e target/debug ] || [ ! -d "$folder" ] ||
        { rm -rf target/copy && cp -a "$folder" target/copy && mv target/copy target/debug; }
} 9>target/cache.lock

# Cargo decides what it can reuse. The name changes only so that outdated files do not accumulate.
crates_folder() {
    echo "$cache/crates/$({ rustc --version; grep ^checksum Cargo.lock; sed -n '/^\[profile/,$p' Cargo.toml; } | cksum | tr ' ' -)"
}

# Our own crates are left out, because cargo would judge them by the dates of their files.
save_crates() {
    local folder copy=$cache/crates/new
    folder=$(crates_folder)
    [ ! -d "$folder" ] || return 0
    rm -rf "$cache/crates" && mkdir -p "$copy/debug" || return
    # `cargo clean` in dev/fuzz would also remove the dependency `ring`, which has the name of a fuzz target.
    cp -a target/debug/{.fingerprint,build,deps} "$copy/debug" && cargo clean --workspace --target-dir "$copy" &&
        rm -rf "$copy"/debug/.fingerprint/quorate-fuzz-* && mv "$copy/debug" "$folder" && rm -r "$copy"
}
