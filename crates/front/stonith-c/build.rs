fn main() {
    // `nodelete`: the caller unloads the library after each call, which Rust's runtime does not expect.
    println!("cargo::rustc-cdylib-link-arg=-Wl,-soname,libstonithd-quorate.so.1,-z,nodelete");
    println!("cargo::rerun-if-changed=build.rs");
}
