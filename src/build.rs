//! Tells `main.rs` whether it is built in a Git checkout.

use std::path::Path;

fn main() {
    println!("cargo:rerun-if-changed=src/build.rs");
    println!("cargo:rustc-env=IS_CHECKOUT={}", Path::new(".git").exists());
}
