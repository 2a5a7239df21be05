//! Does nothing but use the build dependency. `features/lib.rs` says why there is one.

use postrider_test_features as _;

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
}
