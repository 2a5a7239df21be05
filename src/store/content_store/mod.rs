//! An S3-compatible object store for the bodies of emails.
//!
//! A part is the body of one message, encrypted with a key that is stored only in the message's row. Clearing the row
//! therefore erases the part, and no object is ever rewritten. An object is a concatenation of parts, without a header.
//! Its name is `PREFIX/OUTBOX/YYYYMMDD/UUID`. `PREFIX` is the setting `prefix`, and `OUTBOX` is the ID of the outbox.
//! Message IDs begin with a timestamp, and `YYYYMMDD` is the day that the IDs of the object's messages share.
//!
//! `bucket.rs` makes the requests, `uploads.rs` collects parts into objects, `health.rs` suspends requests while they
//! fail, `check.rs` checks the store, `problems.rs` reports failures, and `marks.rs` shows which databases use the
//! folder.
//!
//! An object holds many bodies. With an object for each message, the store would get more requests, and calls would
//! reach the commit queue one by one, which makes commits smaller.

mod bucket;
mod check;
mod health;
mod marks;
mod problems;
mod uploads;

use std::{
    collections::{HashMap, HashSet},
    ops::Range,
    sync::Arc,
    time::Duration,
};

use bytes::Bytes;
use futures_util::{FutureExt as _, future::BoxFuture};
use object_store::{coalesce_ranges, path::Path};
use postrider_config::{ContentStoreSettings, WhenUnavailable};
use postrider_email::message::{Clock, MessageId};
use postrider_monitoring::telemetry;
use postrider_net::outbound::SettingsError;
use postrider_primitives::{duration, named_enum};
use ring::aead::{AES_256_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use time::{Date, OffsetDateTime, format_description::BorrowedFormatItem, macros::format_description};
use uuid::Uuid;

use bucket::Bucket;
use check::CheckState;
use health::Health;
pub(crate) use marks::Mark;
use problems::Failures;
use uploads::UploadQueue;

const DAY_FOLDER: &[BorrowedFormatItem<'_>] = format_description!("[year][month][day]");

/// Parts of an object that are at most this far apart are read by one request, with the bytes between them.
const MAX_GAP_BYTES: u64 = 256 * 1024;

/// The content store of one outbox.
pub struct ContentStore {
    settings: ContentStoreSettings,
    bucket: Bucket,
    /// The name of the outbox's folder.
    outbox: Uuid,
    clock: Clock,
    uploads: UploadQueue,
    health: Health,
    checks: CheckState,
    failures: Failures,
}

/// Why a request to the store has failed. The error text contains no secrets.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{reason}")]
pub struct RequestError {
    pub(crate) kind: RequestErrorKind,
    reason: String,
    /// How long reads of this object have been failing. It is `None` if reads are suspended, if the object is missing,
    /// and for requests other than reads.
    pub failing_for: Option<Duration>,
}

named_enum! {
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub(crate) enum RequestErrorKind {
        /// The store did not answer in time.
        Timeout = "timeout",
        /// The bucket, the object or the end of the object is missing.
        NotFound = "not_found",
        /// The store refuses the access key, or that key lacks a permission.
        Denied = "denied",
        /// The request failed for another reason, such as a refused connection or a server error.
        Other = "_OTHER",
    }
}

impl RequestError {
    fn new(kind: RequestErrorKind, reason: impl Into<String>) -> Self {
        Self { kind, reason: reason.into(), failing_for: None }
    }

    fn no_answer(limit: Duration) -> Self {
        Self::new(RequestErrorKind::Timeout, format!("no answer within {}", duration::format(limit)))
    }
}

/// The location of a part. It has no `Debug`, since it holds the encryption key.
#[derive(Clone)]
pub(crate) struct Location {
    pub day: Date,
    pub object: Uuid,
    pub range: Range<u64>,
    pub key: PartKey,
}

pub(crate) type PartKey = [u8; 32];

/// An encrypted part, with its key.
pub(crate) struct SealedPart {
    bytes: Bytes,
    key: PartKey,
}

/// A future that reads one part. No request is sent until it is polled.
pub(crate) type PartRead = BoxFuture<'static, Result<SealedPart, RequestError>>;

impl SealedPart {
    /// Encrypts with a random key. Each key is used only once, so a zero nonce is safe.
    pub(crate) fn seal(mut bytes: Vec<u8>) -> Self {
        let key: PartKey = rand::random();
        let sealed = cipher(&key).seal_in_place_append_tag(zero_nonce(), Aad::empty(), &mut bytes);
        sealed.expect("an email is far below the 64 GB that AES-GCM takes");
        Self { bytes: bytes.into(), key }
    }

    /// Decrypts the part. Returns `None` if it is damaged.
    pub(crate) fn open(self) -> Option<Vec<u8>> {
        let mut bytes = Vec::from(self.bytes);
        let length = cipher(&self.key).open_in_place(zero_nonce(), Aad::empty(), &mut bytes).ok()?.len();
        bytes.truncate(length);
        Some(bytes)
    }
}

impl ContentStore {
    /// Creates the store, or returns `None` if the settings name no bucket. It does not connect yet.
    pub fn new(settings: &ContentStoreSettings) -> Result<Option<Self>, SettingsError> {
        let Some(bucket) = &settings.bucket else { return Ok(None) };
        Ok(Some(Self {
            bucket: Bucket::new(bucket, settings)?,
            outbox: Uuid::nil(),
            clock: Clock::default(),
            uploads: UploadQueue::new(settings.concurrency),
            health: Health::default(),
            checks: CheckState::default(),
            failures: Failures::default(),
            settings: settings.clone(),
        }))
    }

    /// Sets the outbox's ID, which names its folder, and the clock that is used to name objects.
    pub fn for_outbox(self, outbox: Uuid, clock: Clock) -> Self {
        Self { outbox, clock, ..self }
    }

    /// Signs further requests with the access key of these settings. Does nothing for an IAM role, whose keys are
    /// refreshed automatically.
    pub fn replace_keys(&self, settings: &ContentStoreSettings) -> Result<(), SettingsError> {
        if settings.role.is_none() { self.bucket.replace_keys(settings) } else { Ok(()) }
    }

    /// Whether content of this size belongs in the store.
    pub(crate) fn should_store(&self, size_bytes: usize) -> bool {
        self.settings.write && size_bytes >= self.settings.min_bytes
    }

    /// Counts an email whose content was not uploaded. Returns the error if the email is to be refused.
    pub(crate) fn record_not_uploaded(&self, error: RequestError) -> Result<(), RequestError> {
        let is_refused = self.settings.when_unavailable == WhenUnavailable::Refuse;
        telemetry::count_content_failure(if is_refused { "refused" } else { "kept_in_database" });
        self.failures.record_failed_upload(&error, self.clock.now());
        if is_refused { Err(error) } else { Ok(()) }
    }

    /// Returns a future for each location, in the same order. Reads of the same object share their requests.
    pub(crate) fn read(self: &Arc<Self>, locations: &[Location]) -> Vec<PartRead> {
        let mut ranges: HashMap<(Date, Uuid), Vec<Range<u64>>> = HashMap::new();
        let mut indexes = Vec::with_capacity(locations.len());
        for location in locations {
            let object_ranges = ranges.entry((location.day, location.object)).or_default();
            indexes.push(object_ranges.len());
            object_ranges.push(location.range.clone());
        }

        let mut object_reads = HashMap::with_capacity(ranges.len());
        for ((day, object), ranges) in ranges {
            let read = self.clone().read_ranges(self.path_of(day, object), ranges);
            object_reads.insert((day, object), read.boxed().shared());
        }

        let mut part_reads: Vec<PartRead> = Vec::with_capacity(locations.len());
        for (location, index) in locations.iter().zip(indexes) {
            let parts = object_reads[&(location.day, location.object)].clone();
            let key = location.key;
            part_reads.push(async move { Ok(SealedPart { bytes: parts.await?[index].clone(), key }) }.boxed());
        }
        part_reads
    }

    async fn read_ranges(self: Arc<Self>, path: Path, ranges: Vec<Range<u64>>) -> Result<Arc<[Bytes]>, RequestError> {
        let request = coalesce_ranges(&ranges, |range| self.bucket.read(&path, range), MAX_GAP_BYTES);
        Ok(self.health.read(&path, request).await?.into())
    }

    /// The days that have a folder.
    pub(crate) async fn days(&self) -> Result<Vec<Date>, RequestError> {
        let folders = self.bucket.folders(&self.folder()).await?;
        Ok(folders.iter().filter_map(|folder| Date::parse(folder.filename()?, DAY_FOLDER).ok()).collect())
    }

    /// Deletes the objects of `day` that were uploaded before `before` and are not in `needed`. Returns how many were
    /// deleted. Other files in the folder stay.
    pub(crate) async fn delete_unneeded(
        &self,
        day: Date,
        needed: &HashSet<Uuid>,
        before: OffsetDateTime,
    ) -> Result<u64, RequestError> {
        let folder = self.folder_of(day);
        let mut cursor = None;
        let mut deleted = 0;
        loop {
            let (files, next_cursor) = self.bucket.files(&folder, cursor.as_ref()).await?;
            let mut paths: Vec<Path> = files.into_iter().map(|file| file.location).collect();
            paths.retain(|path| self.is_unneeded(path, day, needed, before));
            deleted += paths.len() as u64;
            self.bucket.delete(paths).await?;

            cursor = next_cursor;
            if cursor.is_none() {
                return Ok(deleted);
            }
        }
    }

    /// Whether the file is an object of `day` that was uploaded before `before` and is not in `needed`.
    fn is_unneeded(&self, path: &Path, day: Date, needed: &HashSet<Uuid>, before: OffsetDateTime) -> bool {
        let Some(object) = uuid_in_filename(path) else { return false };
        if *path != self.path_of(day, object) || needed.contains(&object) {
            return false;
        }
        MessageId::from_uuid(object).is_ok_and(|id| id.time() < before)
    }

    /// Generates a name for an object. Like a message ID, it begins with a timestamp.
    pub(crate) fn new_object(&self) -> Uuid {
        MessageId::new_at(self.clock.now()).as_uuid()
    }

    fn folder(&self) -> Path {
        Path::from(format!("{}/{}", self.settings.prefix, self.outbox))
    }

    fn folder_of(&self, day: Date) -> Path {
        self.folder().join(day.format(DAY_FOLDER).expect("a date has year, month and day"))
    }

    fn path_of(&self, day: Date, object: Uuid) -> Path {
        self.folder_of(day).join(object.to_string())
    }
}

fn uuid_in_filename(path: &Path) -> Option<Uuid> {
    Uuid::try_parse(path.filename()?).ok()
}

fn cipher(key: &PartKey) -> LessSafeKey {
    LessSafeKey::new(UnboundKey::new(&AES_256_GCM, key).expect("the key has 256 bits"))
}

fn zero_nonce() -> Nonce {
    Nonce::assume_unique_for_key([0; NONCE_LEN])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_part_opens_only_unchanged_and_with_its_own_key() {
        let seal = || SealedPart::seal(b"the body".to_vec());
        assert_eq!(seal().open().as_deref(), Some(&b"the body"[..]));
        assert_ne!(seal().bytes, seal().bytes);
        assert_eq!(SealedPart { key: seal().key, ..seal() }.open(), None);
        let part = seal();
        assert_eq!(SealedPart { bytes: part.bytes.slice(1..), ..part }.open(), None);
    }
}
