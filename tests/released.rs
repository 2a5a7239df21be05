//! Checks that the program keeps the promises of released versions; `tests/released/README.md` describes it.

use std::process::{Command, Stdio};

use postrider_test_support::installed::{PYTHON, repository};

#[test]
#[ignore = "needs python"]
fn every_promise_of_released_versions_is_kept() {
    let mut check = Command::new(PYTHON);
    check.arg(repository("tests/released/check")).arg(env!("CARGO_BIN_EXE_postrider")).stdin(Stdio::null());
    let output = check.output().expect("the check starts");
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    assert!(output.status.success(), "{}{}", text(&output.stdout), text(&output.stderr));
}
