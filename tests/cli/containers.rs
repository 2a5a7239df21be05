//! Commands as a container runs them: as process 1, and under a user ID without a name.

use std::{
    fs,
    os::unix::fs::PermissionsExt as _,
    process::{Command as StdCommand, Stdio},
};

use postrider_test_support::{caller::WAIT_TIMEOUT, dev::Dev, program::terminate};
use rustix::process::{Pid, Signal, kill_process};
use tokio::{net::TcpListener, process::Command, time::timeout};

const PROGRAM: &str = env!("CARGO_BIN_EXE_postrider");

/// The kernel gives process 1 only the signals that it handles.
#[tokio::test]
#[ignore = "needs root"]
async fn as_process_1_a_command_that_waits_is_stopped_by_a_signal() {
    for (command, signal, code) in
        [("migrate", Signal::TERM, 143), ("migrate", Signal::INT, 130), ("events", Signal::TERM, 143)]
    {
        let silent = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = silent.local_addr().unwrap();
        let mut unshare = Command::new("unshare");
        unshare.args(["--pid", "--kill-child", PROGRAM, command]).env_clear().kill_on_drop(true);
        unshare.env("POSTRIDER_DATABASE__URL", format!("postgres://user:password@{address}/postrider"));
        unshare.env("POSTRIDER_ADDRESS", format!("http://{address}")).stderr(Stdio::null());
        let mut parent = unshare.spawn().unwrap();
        let _connection = timeout(WAIT_TIMEOUT, silent.accept()).await.expect("it connects").unwrap();

        let children = fs::read_to_string(format!("/proc/{0}/task/{0}/children", parent.id().unwrap())).unwrap();
        kill_process(Pid::from_raw(children.trim().parse().unwrap()).unwrap(), signal).unwrap();
        let status = timeout(WAIT_TIMEOUT, parent.wait()).await.expect("it stops").unwrap();
        assert_eq!(status.code(), Some(code), "{command}");
    }
}

#[tokio::test]
#[ignore = "needs root and nss_wrapper"]
async fn dev_runs_under_a_user_id_without_a_name() {
    const NAMELESS: u32 = 1_000_650_000;
    assert!(!StdCommand::new("id").arg(NAMELESS.to_string()).output().unwrap().status.success());
    let folder = tempfile::tempdir().unwrap();
    fs::set_permissions(&folder, fs::Permissions::from_mode(0o777)).unwrap();
    // That user may be unable to enter the folder of the build.
    let program = folder.path().join("postrider");
    assert!(StdCommand::new("cp").arg(PROGRAM).arg(&program).status().unwrap().success());

    let mut command = Command::new(program);
    command.args(Dev::command().as_std().get_args()).uid(NAMELESS).gid(0).current_dir(&folder);
    command.env_clear().env("PATH", "/usr/bin:/bin").env("TMPDIR", folder.path());
    let mut dev = Dev::spawn(command.stdout(Stdio::piped()).kill_on_drop(true)).await;
    assert!(terminate(&mut dev.process).await.success());
}
