//! Splits the bytes from the server into frames (messages of the Postgres wire protocol), and decodes the frames of a
//! replication stream into events.

use std::{borrow::Cow, io};

use bytes::{Buf as _, Bytes, BytesMut, TryGetError};
use time::{OffsetDateTime, macros::datetime};

/// Longer frames are skipped. `install.sql` emits at most 16 MiB, but other programs may write larger messages.
const MAX_FRAME_BYTES: usize = 17 << 20;

/// The size of a frame's header: a one-byte tag and a four-byte length.
const HEADER_BYTES: usize = 5;

/// The prefix of the logical decoding messages that `install.sql` emits, with the NUL that ends it on the wire.
const PREFIX: &[u8] = b"postrider_intake\0";

pub(super) const POSTGRES_EPOCH: OffsetDateTime = datetime!(2000-01-01 0:00 UTC);

/// The tag of a frame that reports an error, and the types of two of its fields.
const ERROR_RESPONSE: u8 = b'E';
const CODE_FIELD: u8 = b'C';
const MESSAGE_FIELD: u8 = b'M';

/// The SQLSTATE prefixes of transient errors: connection, transaction conflict, resources, the state of the slot,
/// operator intervention, and I/O.
const TEMPORARY_ERRORS: [&str; 6] = ["08", "40", "53", "55", "57", "58030"];

/// A decoded event of the replication stream.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum LogEvent {
    Begin,
    /// The content of a transactional message with our prefix.
    Message(Bytes),
    Commit {
        end_lsn: i64,
        at: OffsetDateTime,
    },
    /// The server has decoded the log up to here.
    Keepalive {
        lsn: i64,
        wants_reply: bool,
    },
    /// The server cannot decode what follows, and another try is unlikely to help. This is its error message.
    Undecodable(String),
    Other,
}

/// One message of the Postgres wire protocol, from the server.
pub(super) struct Frame {
    pub tag: u8,
    pub body: Bytes,
}

impl Frame {
    /// The SQLSTATE, if this is an error.
    pub(crate) fn error_code(&self) -> Option<Cow<'_, str>> {
        self.error_field(CODE_FIELD)
    }

    pub(crate) fn into_result(self) -> sqlx::Result<Self> {
        match self.error_field(MESSAGE_FIELD) {
            Some(message) => Err(io::Error::other(message).into()),
            None => Ok(self),
        }
    }

    /// Decodes a frame of the replication stream.
    pub(crate) fn into_event(self) -> sqlx::Result<LogEvent> {
        if self.error_code().is_some_and(|code| !is_temporary(&code)) {
            return Ok(LogEvent::Undecodable(self.error_field(MESSAGE_FIELD).unwrap_or_default().into_owned()));
        }
        match self.into_result()? {
            // CopyData.
            Self { tag: b'd', body } => decode_copy_data(body).map_err(sqlx::Error::protocol),
            // CopyDone or CommandComplete.
            Self { tag: b'c' | b'C', .. } => Err(io::Error::other("the server has ended the replication").into()),
            _ => Ok(LogEvent::Other),
        }
    }

    fn error_field(&self, kind: u8) -> Option<Cow<'_, str>> {
        if self.tag != ERROR_RESPONSE {
            return None;
        }
        let mut fields = self.body.split(|byte| *byte == 0);
        fields.find_map(|field| field.strip_prefix(&[kind])).map(String::from_utf8_lossy)
    }
}

fn is_temporary(sqlstate: &str) -> bool {
    TEMPORARY_ERRORS.iter().any(|prefix| sqlstate.starts_with(prefix))
}

/// Buffers received bytes and splits them into frames.
#[derive(Default)]
pub(super) struct Frames {
    received: BytesMut,
    /// How many bytes of an oversized frame are still to be skipped.
    skip_bytes: usize,
}

impl Frames {
    pub(crate) fn add(&mut self, bytes: &[u8]) {
        self.received.extend_from_slice(bytes);
    }

    /// Returns the next complete frame. Each skipped part of an oversized frame becomes an empty frame with the tag 0,
    /// so that the caller sees progress.
    pub(crate) fn take(&mut self) -> sqlx::Result<Option<Frame>> {
        if self.skip_bytes == 0 {
            let Some(&[tag, ref length @ ..]) = self.received.first_chunk::<HEADER_BYTES>() else { return Ok(None) };
            // The length field counts itself, but not the tag.
            match u32::from_be_bytes(*length) as usize + 1 {
                ..HEADER_BYTES => return Err(sqlx::Error::protocol("a frame is shorter than its header")),
                bytes @ MAX_FRAME_BYTES.. => self.skip_bytes = bytes,
                bytes if bytes > self.received.len() => return Ok(None),
                bytes => {
                    let body = self.received.split_to(bytes).freeze().slice(HEADER_BYTES..);
                    return Ok(Some(Frame { tag, body }));
                }
            }
        }
        let skipped = self.skip_bytes.min(self.received.len());
        self.received.advance(skipped);
        self.skip_bytes -= skipped;
        Ok((skipped > 0).then(|| Frame { tag: 0, body: Bytes::new() }))
    }
}

fn decode_copy_data(mut body: Bytes) -> Result<LogEvent, TryGetError> {
    match body.try_get_u8()? {
        // Primary keepalive message.
        b'k' => {
            let lsn = body.try_get_i64()?;
            let _sent_at = body.try_get_i64()?;
            let wants_reply = body.try_get_u8()? == 1;
            Ok(LogEvent::Keepalive { lsn, wants_reply })
        }
        // XLogData, which wraps a message of the `pgoutput` plugin.
        b'w' => {
            let _start_lsn = body.try_get_i64()?;
            let _end_lsn = body.try_get_i64()?;
            let _sent_at = body.try_get_i64()?;
            decode_pgoutput(body)
        }
        _ => Ok(LogEvent::Other),
    }
}

fn decode_pgoutput(mut body: Bytes) -> Result<LogEvent, TryGetError> {
    match body.try_get_u8()? {
        b'B' => Ok(LogEvent::Begin),
        b'C' => {
            let _flags = body.try_get_u8()?;
            let _commit_lsn = body.try_get_i64()?;
            let end_lsn = body.try_get_i64()?;
            let at = POSTGRES_EPOCH.saturating_add(time::Duration::microseconds(body.try_get_i64()?));
            Ok(LogEvent::Commit { end_lsn, at })
        }
        // A logical decoding message.
        b'M' => {
            let is_transactional = body.try_get_u8()? == 1;
            let _lsn = body.try_get_i64()?;
            let Some(mut content) = body.strip_prefix(PREFIX).filter(|_| is_transactional) else {
                return Ok(LogEvent::Other);
            };
            let _length = content.try_get_u32()?;
            // A slice would keep the whole receive buffer in memory.
            Ok(LogEvent::Message(Bytes::copy_from_slice(content)))
        }
        _ => Ok(LogEvent::Other),
    }
}

#[cfg(test)]
mod tests {
    use postrider_test_base::generated;
    use proptest::{collection::vec, prelude::*, sample::Index};

    use super::*;

    fn frame(tag: u8, parts: &[&[u8]]) -> Vec<u8> {
        let body = parts.concat();
        [&[tag][..], &(body.len() as u32 + 4).to_be_bytes(), &body].concat()
    }

    fn log_message(is_transactional: bool, prefix: &[u8], content: &[u8]) -> Vec<u8> {
        let length = (content.len() as u32).to_be_bytes();
        frame(b'd', &[b"w", &[0; 24], b"M", &[is_transactional.into()], &[0; 8], prefix, &length, content])
    }

    /// Generates a frame as Postgres sends it, with the event that it should decode to. The content of some messages
    /// looks like a frame itself.
    fn sent() -> impl Strategy<Value = (Vec<u8>, LogEvent)> {
        let content = prop_oneof![vec(any::<u8>(), 0..40), Just(log_message(true, PREFIX, b"inner"))];
        let prefix = prop::sample::select(vec![PREFIX, b"postrider_intake2\0", b"postrider\0", b"\0"]);
        prop_oneof![
            Just((frame(b'd', &[b"w", &[0; 24], b"B", &[0; 20]]), LogEvent::Begin)),
            (any::<i64>(), any::<i32>()).prop_map(|(end_lsn, seconds)| {
                let at = (i64::from(seconds) * 1_000_000).to_be_bytes();
                let bytes = frame(b'd', &[b"w", &[0; 24], b"C", &[0; 9], &end_lsn.to_be_bytes(), &at]);
                (bytes, LogEvent::Commit { end_lsn, at: POSTGRES_EPOCH + time::Duration::seconds(seconds.into()) })
            }),
            any::<(i64, bool)>().prop_map(|(lsn, wants_reply)| {
                let bytes = frame(b'd', &[b"k", &lsn.to_be_bytes(), &[0; 8], &[wants_reply.into()]]);
                (bytes, LogEvent::Keepalive { lsn, wants_reply })
            }),
            (any::<bool>(), prefix, content).prop_map(|(is_transactional, prefix, content)| {
                let bytes = log_message(is_transactional, prefix, &content);
                let is_ours = is_transactional && prefix == PREFIX;
                (bytes, if is_ours { LogEvent::Message(content.into()) } else { LogEvent::Other })
            }),
            Just((frame(b'N', &[b"C01000\0Ma warning\0\0"]), LogEvent::Other)),
            Just((frame(b'E', &[b"C42704\0Mit is gone\0\0"]), LogEvent::Undecodable("it is gone".into()))),
        ]
    }

    /// The events up to the first error, if the bytes arrive in chunks of that size.
    fn received(bytes: &[u8], chunk_bytes: usize) -> Vec<LogEvent> {
        let (mut frames, mut events) = (Frames::default(), Vec::new());
        for chunk in bytes.chunks(chunk_bytes) {
            frames.add(chunk);
            while let Some(frame) = frames.take().transpose() {
                let Ok(event) = frame.and_then(Frame::into_event) else { return events };
                events.push(event);
            }
            assert!(frames.received.len() < MAX_FRAME_BYTES);
        }
        events
    }

    #[test]
    fn generated_streams_are_read_in_any_chunks_and_corruption_affects_no_earlier_event() {
        let damage = vec((any::<Index>(), any::<u8>()), 1..4);
        generated::check(500, (vec(sent(), 1..8), 1..100usize, damage), |(sent, chunk_bytes, damage)| {
            let (frames, events): (Vec<_>, Vec<_>) = sent.into_iter().unzip();
            let whole = frames.concat();
            prop_assert_eq!(&received(&whole, chunk_bytes), &events);
            let mut damaged = whole.clone();
            damage.iter().for_each(|(at, byte)| *at.get_mut(&mut damaged) = *byte);
            prop_assert!(received(&[whole, damaged].concat(), chunk_bytes).starts_with(&events));
            Ok(())
        });
    }

    #[test]
    fn a_frame_that_is_too_long_is_skipped_without_being_held() {
        let bytes = [log_message(true, PREFIX, &vec![0; MAX_FRAME_BYTES]), log_message(true, PREFIX, b"next")].concat();
        let mut events = received(&bytes, 64 << 10);
        events.retain(|event| *event != LogEvent::Other);
        assert_eq!(events, [LogEvent::Message("next".into())]);
    }

    #[test]
    fn a_temporary_error_does_not_mark_the_log_as_undecodable() {
        for code in ["57P01", "53100", "55000", "58030", "08006"] {
            assert_eq!(received(&frame(b'E', &[b"C", code.as_bytes(), b"\0Mlater\0\0"]), 9), [], "{code}");
        }
    }
}
