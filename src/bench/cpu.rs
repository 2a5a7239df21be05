//! The CPU time of processes on this machine, as Linux reports it in `/proc/PID/stat`. `None` on other systems.

use std::fs;

use rustix::param::clock_ticks_per_second;

struct Process {
    name: String,
    parent: u32,
    /// CPU seconds in user and kernel mode, including those of children that have exited.
    seconds: f64,
}

/// The seconds of CPU that a process and its children have used.
pub(super) fn seconds(pid: u32) -> Option<f64> {
    let all = fs::read_dir("/proc").ok()?.filter_map(|entry| read(entry.ok()?.file_name().to_str()?.parse().ok()?));
    let children: f64 = all.filter(|process| process.parent == pid).map(|child| child.seconds).sum();
    Some(read(pid)?.seconds + children)
}

/// The PID of the postmaster that owns this backend process.
pub(super) fn postgres_of(backend: u32) -> Option<u32> {
    read(backend).filter(|process| process.name == "postgres").map(|process| process.parent)
}

/// Reads the fields 2, 4, and 14 to 17 of proc_pid_stat(5).
fn read(pid: u32) -> Option<Process> {
    let stat = fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
    let (name, rest) = stat.split_once('(')?.1.rsplit_once(") ")?;
    let fields: Vec<&str> = rest.split(' ').collect();
    let ticks: Option<f64> = fields.get(11..15)?.iter().map(|ticks| ticks.parse::<f64>().ok()).sum();
    let seconds = ticks? / clock_ticks_per_second() as f64;
    Some(Process { name: name.to_owned(), parent: fields[1].parse().ok()?, seconds })
}
