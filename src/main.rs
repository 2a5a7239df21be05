//! The `postrider` program. The commands are in [`postrider::cli`].

use std::{env, process::ExitCode};

use git_version::git_version;
use mimalloc::MiMalloc;

/// mimalloc is used because each message makes many small allocations on several threads, which the system's allocator
/// handles slowly.
#[global_allocator]
static ALLOCATOR: MiMalloc = MiMalloc;

/// The commit that is being built: `BUILD_COMMIT` if it is set, else the commit recorded in a packaged crate, else the
/// commit of the Git checkout. Empty if it is unknown.
///
/// It is read here so that a new commit rebuilds only this file. In the build script it would rebuild the library.
fn commit() -> &'static str {
    let checkout_commit = git_version!(args = ["--always", "--abbrev=40", "--exclude=*"], fallback = "");
    let build_commit = option_env!("BUILD_COMMIT").filter(|commit| !commit.is_empty());
    build_commit.or(option_env!("PACKAGED_COMMIT")).unwrap_or(checkout_commit)
}

fn main() -> ExitCode {
    // mimalloc asks for transparent huge pages. With them, a page of 2 MiB is resident as long as any part of it is in
    // use, and the process takes far more memory than its requests do. A kernel that refuses this changes nothing else.
    #[cfg(target_os = "linux")]
    rustix::thread::disable_transparent_huge_pages(true).ok();
    // All TLS uses this implementation. Installing it fails only if another is installed already, which nothing here
    // does.
    if rustls::crypto::ring::default_provider().install_default().is_err() {
        return ExitCode::FAILURE;
    }
    postrider::monitoring::telemetry::version::set_commit(commit());
    postrider::cli::run(env::args_os().collect())
}
