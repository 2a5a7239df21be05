//! Shares the memory of a process among its budgets.

use std::{fs, path::Path, sync::LazyLock};

use super::Settings;

const MIB: usize = 1024 * 1024;

const DEFAULT_INFLIGHT_BYTES: usize = 256 * MIB;

/// The default of each other budget.
const DEFAULT_BYTES: usize = 64 * MIB;

/// Each budget gets at most this fraction of the memory. What they count is in memory several times.
const SHARE_DIVISOR: usize = 16;

/// What a process needs besides its emails, and how many times the largest email is in memory on its way. They cover
/// what `make memory` measures for one such email, with a margin.
const BASE_BYTES: usize = 48 * MIB;
const COPIES_OF_LARGEST: usize = 8;

/// The memory budgets in effect, in bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Budgets {
    /// `server.max_inflight_bytes` before it is lowered. It decides how large one request may be.
    pub max_inflight_bytes: usize,
    /// For all requests and large answers. A request that is larger takes it alone.
    pub inflight_bytes: usize,
    /// For content that waits to be stored.
    pub waiting_bytes: usize,
    /// For content that is being sent.
    pub content_bytes: usize,
    /// For the events that providers post.
    pub event_bytes: usize,
}

impl Settings {
    /// The budgets that are set, and the others lowered to fit `process.memory_bytes`.
    pub fn budgets(&self) -> Budgets {
        let share = self.memory_bytes().map_or(usize::MAX, |bytes| (bytes / SHARE_DIVISOR).max(4 * MIB));
        Budgets {
            max_inflight_bytes: self.server.max_inflight_bytes.unwrap_or(DEFAULT_INFLIGHT_BYTES),
            inflight_bytes: self.server.max_inflight_bytes.unwrap_or(share.min(DEFAULT_INFLIGHT_BYTES)),
            waiting_bytes: self.server.waiting_bytes.unwrap_or(share.min(DEFAULT_BYTES)),
            content_bytes: self.dispatch.content_bytes.unwrap_or(share.min(DEFAULT_BYTES)),
            event_bytes: share.min(DEFAULT_BYTES),
        }
    }

    /// Says which budgets follow from the memory, if it lowers any.
    pub fn memory_note(&self) -> Option<String> {
        let memory = self.memory_bytes().filter(|bytes| bytes / SHARE_DIVISOR < DEFAULT_INFLIGHT_BYTES)?;
        let Budgets { inflight_bytes, waiting_bytes, content_bytes, .. } = self.budgets();
        Some(format!(
            "with {} MiB of memory, server.max_inflight_bytes is {inflight_bytes}, server.waiting_bytes is \
             {waiting_bytes} and dispatch.content_bytes is {content_bytes}",
            memory / MIB
        ))
    }

    fn memory_bytes(&self) -> Option<usize> {
        static AVAILABLE: LazyLock<Option<usize>> = LazyLock::new(|| {
            let membership = fs::read_to_string("/proc/self/cgroup").unwrap_or_default();
            cgroup_limit(Path::new("/sys/fs/cgroup"), &membership).into_iter().chain(machine_bytes()).min()
        });
        self.process.memory_bytes.or(*AVAILABLE)
    }
}

/// Warns if the largest email that the policies allow does not fit into the memory.
pub(super) fn warning(settings: &Settings) -> Option<String> {
    let memory = settings.memory_bytes()?;
    let of_clients = settings.clients.values().filter_map(|client| client.policy.max_message_bytes);
    let largest = of_clients.fold(settings.policy.max_message_bytes, usize::max);
    let fitting = memory.saturating_sub(BASE_BYTES) / COPIES_OF_LARGEST;
    (largest > fitting).then(|| {
        format!(
            "policy.max_message_bytes: an email of {largest} bytes cannot be sent with {} MiB of memory \
             (process.memory_bytes), and may end the process; lower it to {fitting}",
            memory / MIB
        )
    })
}

/// The memory of the machine, by sysinfo(2). The systemd unit hides `/proc/meminfo`.
#[cfg(target_os = "linux")]
fn machine_bytes() -> Option<usize> {
    let info = rustix::system::sysinfo();
    usize::try_from(info.totalram).ok()?.checked_mul(info.mem_unit as usize).filter(|bytes| *bytes > 0)
}

#[cfg(not(target_os = "linux"))]
fn machine_bytes() -> Option<usize> {
    None
}

/// The lowest memory limit of the process's control group and those above it, in version 2 or 1 (cgroups(7)).
/// `membership` is the content of `/proc/self/cgroup`.
fn cgroup_limit(root: &Path, membership: &str) -> Option<usize> {
    let mut limits = Vec::new();
    for line in membership.lines() {
        let mut fields = line.splitn(3, ':').skip(1);
        let (folder, file) = match fields.next() {
            Some("") => (root.to_owned(), "memory.max"),
            Some("memory") => (root.join("memory"), "memory.limit_in_bytes"),
            _ => continue,
        };
        // A container may see its own group as the root, so that only the last of these folders exists.
        for group in Path::new(fields.next().unwrap_or_default().trim_start_matches('/')).ancestors() {
            let text = fs::read_to_string(folder.join(group).join(file)).unwrap_or_default();
            limits.extend(text.trim().parse::<usize>().ok());
        }
    }
    limits.into_iter().min()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn with_memory(megabytes: usize) -> Settings {
        let mut settings = Settings::default();
        settings.process.memory_bytes = Some(megabytes * MIB);
        settings
    }

    #[test]
    fn only_budgets_that_are_not_set_are_lowered() {
        let mut settings = with_memory(256);
        settings.server.waiting_bytes = Some(100 * MIB);
        let Budgets { inflight_bytes, waiting_bytes, content_bytes, .. } = settings.budgets();
        assert_eq!([inflight_bytes, waiting_bytes, content_bytes].map(|bytes| bytes / MIB), [16, 100, 16]);
        let Budgets { inflight_bytes, waiting_bytes, content_bytes, .. } = with_memory(8192).budgets();
        assert_eq!([inflight_bytes, waiting_bytes, content_bytes].map(|bytes| bytes / MIB), [256, 64, 64]);
    }

    #[test]
    fn the_start_says_when_the_largest_email_does_not_fit() {
        assert_eq!(warning(&with_memory(256)), None);
        let mut settings = with_memory(128);
        assert!(warning(&settings).unwrap().ends_with("lower it to 10485760"));
        settings.policy.max_message_bytes = 10 * MIB;
        assert_eq!(warning(&settings), None);
    }

    #[test]
    fn the_lowest_limit_of_the_control_groups_applies() {
        let root = tempfile::tempdir().unwrap();
        for (file, text) in [
            ("system.slice/memory.max", "2000\n"),
            ("system.slice/postrider.service/memory.max", "max\n"),
            ("memory/memory.limit_in_bytes", "3000\n"),
        ] {
            let file = root.path().join(file);
            fs::create_dir_all(file.parent().unwrap()).unwrap();
            fs::write(file, text).unwrap();
        }
        for (membership, limit) in [
            ("0::/system.slice/postrider.service\n", Some(2000)),
            ("0::/\n", None),
            ("4:cpu:/docker/a\n3:memory:/docker/a\n", Some(3000)),
            ("", None),
        ] {
            assert_eq!(cgroup_limit(root.path(), membership), limit, "{membership}");
        }
    }
}
