//! Reads the directory and the entries of a zip file.
//!
//! Only a single well-formed archive is accepted, so that no file on which two readers may disagree passes as a
//! document. All sizes are limited by the file itself and by the constants below.

use std::io::Read;

use flate2::read::DeflateDecoder;
use memchr::memmem;

/// The maximum number of entries. An archive with more is not read.
const MAX_ENTRIES: usize = 20_000;
/// The maximum decompressed size of an entry, in bytes. A larger entry is not read at all.
const MAX_ENTRY: u64 = 1024 * 1024;
/// Marks a 32-bit field whose value is in the ZIP64 extra field.
const ELSEWHERE: usize = 0xffff_ffff;

const LOCAL_HEADER: &[u8] = b"PK\x03\x04";

/// An entry in the archive's directory.
pub(super) struct Entry {
    /// The name, in lower case, with forward slashes.
    pub(super) name: String,
    method: usize,
    /// The range of its stored bytes.
    start: usize,
    end: usize,
}

impl Entry {
    /// The entry's complete content. Returns `None` if it is too long, since a truncated entry could be misleading.
    pub(super) fn read(&self, archive: &[u8]) -> Option<Vec<u8>> {
        let stored = archive.get(self.start..self.end)?;
        let mut content = Vec::new();
        match self.method {
            0 => stored.take(MAX_ENTRY + 1).read_to_end(&mut content).ok()?,
            8 => DeflateDecoder::new(stored).take(MAX_ENTRY + 1).read_to_end(&mut content).ok()?,
            _ => return None,
        };
        (content.len() as u64 <= MAX_ENTRY).then_some(content)
    }
}

/// The entries, if the file is a single archive from its first byte to its last, with a complete directory.
pub(super) fn entries(archive: &[u8]) -> Option<Vec<Entry>> {
    let Directory { count, start, end } = directory(archive)?;
    let (mut entries, mut at) = (Vec::with_capacity(count), start);
    let mut places = Vec::with_capacity(count);
    for _ in 0..count {
        let header = archive.get(at..end).filter(|header| header.starts_with(b"PK\x01\x02"))?;
        let (name, extra, comment) = (number16(header, 28)?, number16(header, 30)?, number16(header, 32)?);
        let raw_name = header.get(46..46 + name)?;
        let [_, size, offset] = sizes(header, header.get(46 + name..46 + name + extra)?)?;
        let entry = entry(archive.get(..start)?, raw_name, number16(header, 10)?, offset, size)?;
        places.push((offset, entry.end));
        entries.push(entry);
        at += 46 + name + extra + comment;
    }
    // Readers disagree about which of two entries with the same name counts.
    let mut names: Vec<&str> = entries.iter().map(|entry| entry.name.as_str()).collect();
    names.sort_unstable();
    let is_clear = names.windows(2).all(|pair| pair[0] != pair[1]) && hides_nothing(&archive[..start], places);
    (at == end && is_clear).then_some(entries)
}

/// The entry, if its local header agrees with the directory.
fn entry(files: &[u8], name: &[u8], method: usize, offset: usize, size: usize) -> Option<Entry> {
    let header = files.get(offset..).filter(|header| header.starts_with(LOCAL_HEADER))?;
    let name_end = 30 + number16(header, 26)?;
    if header.get(30..name_end)? != name || number16(header, 8)? != method {
        return None;
    }
    let start = offset + name_end + number16(header, 28)?;
    let end = start.checked_add(size).filter(|end| *end <= files.len())?;
    let text = String::from_utf8_lossy(name).to_ascii_lowercase().replace('\\', "/");
    Some(Entry { name: text.trim_start_matches('/').to_owned(), method, start, end })
}

/// Whether no two entries overlap, and no unlisted file is hidden in a gap between them.
fn hides_nothing(files: &[u8], mut places: Vec<(usize, usize)>) -> bool {
    places.sort_unstable();
    places.push((files.len(), files.len()));
    let mut reached = 0;
    places.into_iter().all(|(start, end)| {
        let between = files.get(std::mem::replace(&mut reached, end)..start);
        between.is_some_and(|bytes| memmem::find(bytes, LOCAL_HEADER).is_none())
    })
}

/// The full size, the stored size and the offset. Values that the header leaves out are in the ZIP64 extra field, in
/// this order.
fn sizes(header: &[u8], mut extra: &[u8]) -> Option<[usize; 3]> {
    let mut sizes = [number32(header, 24)?, number32(header, 20)?, number32(header, 42)?];
    if !sizes.contains(&ELSEWHERE) {
        return Some(sizes);
    }
    while number16(extra, 0)? != 1 {
        extra = extra.get(4 + number16(extra, 2)?..)?;
    }
    let mut at = 4;
    for size in sizes.iter_mut().filter(|size| **size == ELSEWHERE) {
        *size = number64(extra, at)?;
        at += 8;
    }
    Some(sizes)
}

struct Directory {
    count: usize,
    start: usize,
    end: usize,
}

fn directory(archive: &[u8]) -> Option<Directory> {
    let record = directory_end(archive)?;
    let (count, size, start) =
        (number16(archive, record + 10)?, number32(archive, record + 12)?, number32(archive, record + 16)?);
    let plain = Directory { count, start, end: record };
    let found = match zip64_end(archive, record) {
        Some(record64) => Directory {
            count: number64(archive, record64 + 32)?,
            start: number64(archive, record64 + 48)?,
            end: record64,
        },
        None if start.checked_add(size)? == record => plain,
        None => return None,
    };
    (found.count <= MAX_ENTRIES && found.start <= found.end).then_some(found)
}

/// The start of the ZIP64 end record, found through the locator before the regular end record. Programs that do not
/// know an archive's size in advance write one for small archives too.
fn zip64_end(archive: &[u8], record: usize) -> Option<usize> {
    let locator = record.checked_sub(20).filter(|at| archive[*at..].starts_with(b"PK\x06\x07"))?;
    let record64 = number64(archive, locator + 8)?;
    let is_whole = archive.get(record64..locator)?.starts_with(b"PK\x06\x06")
        && number64(archive, record64 + 48)?.checked_add(number64(archive, record64 + 40)?)? == record64;
    is_whole.then_some(record64)
}

/// The start of the end record. Its comment must fill the rest of the file.
fn directory_end(archive: &[u8]) -> Option<usize> {
    let last = archive.len().checked_sub(22)?;
    let first = last.saturating_sub(usize::from(u16::MAX));
    let is_end =
        |at: &usize| archive[*at..].starts_with(b"PK\x05\x06") && number16(archive, at + 20) == Some(last - at);
    (first..=last).rev().find(is_end)
}

fn number16(bytes: &[u8], at: usize) -> Option<usize> {
    Some(usize::from(u16::from_le_bytes(*bytes.get(at..)?.first_chunk()?)))
}

fn number32(bytes: &[u8], at: usize) -> Option<usize> {
    usize::try_from(u32::from_le_bytes(*bytes.get(at..)?.first_chunk()?)).ok()
}

fn number64(bytes: &[u8], at: usize) -> Option<usize> {
    usize::try_from(u64::from_le_bytes(*bytes.get(at..)?.first_chunk()?)).ok()
}
