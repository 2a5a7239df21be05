//! Encodes and decodes the cursors with which a client resumes `StreamEvents`. A cursor consists of a format version, a
//! position in the client's events, and a checksum. Without the checksum, a cursor that is damaged or belongs to
//! another client would skip events unnoticed.

use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use postrider_email::message::ClientId;
use postrider_primitives::sha256;
use postrider_store::StreamPosition;
use tonic::Status;

use super::errors;

/// The version byte of a cursor for a stream that has only delivery events: what providers report, such as bounces.
const DELIVERY_ONLY: u8 = 1;

/// The version byte of a cursor for a stream that also has status events: changes of a message's status.
const WITH_STATUS: u8 = 2;

const CHECKSUM_BYTES: usize = 6;

pub(super) fn write_cursor(client: &ClientId, position: StreamPosition) -> String {
    // `subscription` identifies the client's subscription to status events. A stream without them has none.
    let (version, numbers) = match position.subscription {
        None => (DELIVERY_ONLY, position.delivery.to_be_bytes().to_vec()),
        Some(subscription) => {
            (WITH_STATUS, [position.delivery, position.status, subscription].map(i64::to_be_bytes).concat())
        }
    };
    let checksum = sha256::hash_parts([numbers.as_slice(), client.as_str().as_bytes()]);
    URL_SAFE_NO_PAD.encode([&[version][..], &numbers, &checksum[..CHECKSUM_BYTES]].concat())
}

pub(super) fn read_cursor(client: &ClientId, cursor: &str) -> Result<StreamPosition, Status> {
    // Encoding the position again and comparing the result verifies the version and the checksum.
    let position = decode(cursor).filter(|position| write_cursor(client, *position) == cursor);
    position.ok_or_else(|| errors::invalid_field("cursor", "is not a cursor that StreamEvents gave to this client"))
}

fn decode(cursor: &str) -> Option<StreamPosition> {
    // The longest cursor has 31 bytes (version, three numbers, checksum), rounded up here to whole base64 groups.
    let mut bytes = [0; 33];
    URL_SAFE_NO_PAD.decode_slice(cursor, &mut bytes).ok()?;
    match bytes[0] {
        WITH_STATUS => Some(StreamPosition {
            delivery: number_at(&bytes, 0)?,
            status: number_at(&bytes, 1)?,
            subscription: number_at(&bytes, 2),
        }),
        _ => Some(StreamPosition { delivery: number_at(&bytes, 0)?, ..StreamPosition::default() }),
    }
}

/// Reads one of the 8-byte numbers that follow the version byte.
fn number_at(bytes: &[u8], index: usize) -> Option<i64> {
    let number = bytes[1 + 8 * index..].first_chunk()?;
    Some(i64::from_be_bytes(*number))
}
