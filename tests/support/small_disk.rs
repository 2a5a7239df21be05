//! A disk of a few megabytes, to be filled and freed: a file system in memory.

use std::{fs, path::Path, process::Command};

use tempfile::TempDir;

/// A mounted one. It is gone when it is dropped.
pub struct SmallDisk {
    folder: TempDir,
}

impl SmallDisk {
    /// Mounts one of that many megabytes, which belongs to the user of that process.
    pub fn mount(megabytes: u32, process: u32) -> Self {
        use std::os::unix::fs::MetadataExt;

        let folder = tempfile::Builder::new().prefix("postrider-disk-").tempdir_in("/tmp").expect("a folder");
        let owner = fs::metadata(format!("/proc/{process}")).expect("the process runs");
        let options = format!("size={megabytes}m,mode=0700,uid={},gid={}", owner.uid(), owner.gid());
        let mount = Command::new("mount").args(["-t", "tmpfs", "-o", &options, "tmpfs"]).arg(folder.path()).output();
        let mount = mount.expect("mount runs");
        assert!(
            mount.status.success(),
            "the test must be allowed to mount: {}",
            String::from_utf8_lossy(&mount.stderr)
        );
        Self { folder }
    }

    pub fn path(&self) -> &Path {
        self.folder.path()
    }

    /// Fills it completely.
    pub fn fill(&self) {
        let mut filler = fs::File::create(self.filler()).expect("a file");
        let error = std::io::copy(&mut std::io::repeat(0), &mut filler).expect_err("it has an end");
        assert_eq!(error.kind(), std::io::ErrorKind::StorageFull);
    }

    /// Frees the space again.
    pub fn free(&self) {
        fs::remove_file(self.filler()).expect("it was filled");
    }

    fn filler(&self) -> std::path::PathBuf {
        self.path().join("filler")
    }
}

impl Drop for SmallDisk {
    fn drop(&mut self) {
        // Immediately, even if files on it are still open.
        let unmounted = Command::new("umount").arg("--lazy").arg(self.path()).status();
        assert!(unmounted.is_ok_and(|status| status.success()), "{} is still mounted", self.path().display());
    }
}
