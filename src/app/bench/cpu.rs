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
    let processes = fs::read_dir("/proc").ok()?.flatten().filter_map(|entry| {
        let pid = entry.file_name().to_str()?.parse().ok()?;
        read(pid)
    });
    let children: f64 = processes.filter(|process| process.parent == pid).map(|child| child.seconds).sum();
    Some(read(pid)?.seconds + children)
}

/// Returns the CPU seconds per item as `[service, Postgres]`, given their totals before and after the work.
pub(super) fn per_item(before: [f64; 2], after: [f64; 2], items: u64) -> [f64; 2] {
    [(after[0] - before[0]) / items as f64, (after[1] - before[1]) / items as f64]
}

/// The PID of the postmaster that owns this backend process.
pub(super) fn postmaster_of(backend: u32) -> Option<u32> {
    read(backend).filter(|process| process.name == "postgres").map(|process| process.parent)
}

/// Reads the name, the parent and the CPU times of a process: fields 2, 4, and 14 to 17 of proc_pid_stat(5).
fn read(pid: u32) -> Option<Process> {
    let stat = fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
    let (name, rest) = stat.split_once('(')?.1.rsplit_once(") ")?;
    // `rest` begins with field 3, so field N is at index N - 3.
    let fields: Vec<&str> = rest.split(' ').collect();
    let ticks: Option<f64> = fields.get(11..15)?.iter().map(|ticks| ticks.parse::<f64>().ok()).sum();
    let seconds = ticks? / clock_ticks_per_second() as f64;
    Some(Process { name: name.to_owned(), parent: fields[1].parse().ok()?, seconds })
}
