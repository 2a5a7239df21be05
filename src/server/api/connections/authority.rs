//! Rewrites the `:authority` of each request so that the h2 library accepts it.
//!
//! A gRPC client that load-balances over several addresses sends them all as the authority
//! (`10.0.0.1:50051,10.0.0.2:50051`), and one that connects to a Unix socket sends its path. Neither is valid by RFC
//! 3986: h2 resets the call, and the caller sees INTERNAL without a reason. Postrider does not use the authority, so
//! characters that are invalid in a host name are replaced by dots before h2 reads them. The length stays the same,
//! because header compression (HPACK) depends on it (RFC 7541, section 4.1).

use std::ops::ControlFlow;

/// The length of the preface that every HTTP/2 client sends first (RFC 9113, section 3.4).
pub(in crate::api) const PREFACE_BYTES: usize = 24;

/// The header of a frame (RFC 9113, section 4.1): length, type, flags, stream.
const FRAME_HEADER_BYTES: usize = 9;
const HEADERS: u8 = 1;
const CONTINUATION: u8 = 9;
const END_HEADERS: u8 = 0x04;
const PADDED: u8 = 0x08;
const PRIORITY: u8 = 0x20;

const AUTHORITY_NAME: &[u8] = b":authority";
/// The index of `:authority` in the static table (RFC 7541, appendix A).
const AUTHORITY_INDEX: usize = 1;

/// An incremental parser of a client's HTTP/2 frames that rewrites `:authority`. It takes chunks of any size.
#[derive(Debug)]
pub(in crate::api) struct AuthorityRewriter {
    bytes_to_skip: usize,
    /// How many bytes of the current header block remain to be parsed.
    block_bytes_left: usize,
    /// The header of the next frame. `frame_bytes` says how much of it has arrived.
    frame: [u8; FRAME_HEADER_BYTES],
    frame_bytes: usize,
    field: Field,
    /// Whether the current header block continues in another frame.
    is_continued: bool,
    /// Whether the current frame ends a header block that spans several frames.
    is_last_continuation: bool,
}

impl AuthorityRewriter {
    /// Starts at the first byte of a connection.
    pub(in crate::api) fn new() -> Self {
        let frame = [0; FRAME_HEADER_BYTES];
        Self {
            bytes_to_skip: PREFACE_BYTES,
            block_bytes_left: 0,
            frame,
            frame_bytes: 0,
            field: Field::default(),
            is_continued: false,
            is_last_continuation: false,
        }
    }

    /// Whether h2 is buffering an incomplete header block that spans several frames. A single frame does not count.
    pub(in crate::api) fn are_headers_unfinished(&self) -> bool {
        self.is_continued || (self.is_last_continuation && self.bytes_to_skip > 0)
    }

    /// Rewrites authorities in the next bytes received.
    pub(in crate::api) fn rewrite(&mut self, mut bytes: &mut [u8]) {
        loop {
            let skipped = self.bytes_to_skip.min(bytes.len());
            self.bytes_to_skip -= skipped;
            let Some((byte, rest)) = bytes[skipped..].split_first_mut() else { return };
            if self.block_bytes_left > 0 {
                self.block_bytes_left -= 1;
                if self.field.read(byte).is_break() {
                    // A request has only one authority.
                    self.bytes_to_skip = std::mem::take(&mut self.block_bytes_left);
                }
            } else {
                self.frame[self.frame_bytes] = *byte;
                self.frame_bytes += 1;
                if self.frame_bytes == FRAME_HEADER_BYTES {
                    self.begin_frame();
                }
            }
            bytes = rest;
        }
    }

    fn begin_frame(&mut self) {
        let [a, b, c, kind, flags, ..] = self.frame;
        let length = u32::from_be_bytes([0, a, b, c]) as usize;
        self.frame_bytes = 0;
        self.bytes_to_skip = length;
        let was_continued = self.is_continued;
        self.is_continued = matches!(kind, HEADERS | CONTINUATION) && flags & END_HEADERS == 0;
        self.is_last_continuation = was_continued && !self.is_continued;
        if kind == HEADERS {
            // Skip the optional fields before the header block: the pad length (1 byte) and the priority (5 bytes).
            let padding = usize::from(flags & PADDED != 0);
            let priority = if flags & PRIORITY == 0 { 0 } else { 5 };
            self.bytes_to_skip = length.min(padding + priority);
            self.block_bytes_left = length - self.bytes_to_skip;
            self.field = Field::default();
        }
    }
}

/// The parser's state within one field of a header block (RFC 7541, section 6).
#[derive(Debug, Default)]
struct Field {
    part: Part,
    /// A partly read HPACK integer: its value so far, and the bit shift for the next byte.
    number: Option<(usize, u32)>,
    bytes_left: usize,
    /// How many bytes of the name match `:authority`.
    matching_bytes: usize,
    is_authority: bool,
}

#[derive(Clone, Copy, Debug, Default)]
enum Part {
    /// An indexed field, or a table size update.
    #[default]
    Indexed,
    /// The index of a name whose value follows; 0 if the name follows too.
    NameIndex,
    NameLength,
    Name,
    ValueLength,
    Value,
}

impl Field {
    /// Reads one byte. If it is part of the authority and invalid in a host name, replaces it with a dot. Returns
    /// `Break` at the end of the authority.
    fn read(&mut self, byte: &mut u8) -> ControlFlow<()> {
        if let Some((number, shift)) = self.number.take() {
            let number = number.saturating_add(usize::from(*byte & 0x7f) << shift);
            // The high bit says that the integer continues. Stop after four bytes: a larger length would not fit into a
            // frame.
            if *byte & 0x80 != 0 && shift < 21 {
                self.number = Some((number, shift + 7));
                return ControlFlow::Continue(());
            }
            self.finish_number(number);
            return ControlFlow::Continue(());
        }
        match self.part {
            Part::Indexed | Part::NameIndex => {
                // The leading bits select the representation: indexed field, literal with indexing, table size update,
                // or other literal. The bits in the mask begin an integer.
                let (part, mask) = match *byte {
                    0x80.. => (Part::Indexed, 0x7f),
                    0x40.. => (Part::NameIndex, 0x3f),
                    0x20.. => (Part::Indexed, 0x1f),
                    _ => (Part::NameIndex, 0x0f),
                };
                self.part = part;
                self.begin_number(*byte, mask);
            }
            Part::NameLength | Part::ValueLength => {
                // With Huffman coding, characters do not start at byte boundaries, so none can be replaced alone.
                self.is_authority &= *byte & 0x80 == 0;
                self.begin_number(*byte, 0x7f);
            }
            Part::Name => {
                self.matching_bytes += usize::from(AUTHORITY_NAME.get(self.matching_bytes) == Some(byte));
                self.bytes_left -= 1;
                if self.bytes_left == 0 {
                    self.is_authority &= self.matching_bytes == AUTHORITY_NAME.len();
                    self.part = Part::ValueLength;
                }
            }
            Part::Value => {
                if self.is_authority && !(byte.is_ascii_alphanumeric() || matches!(*byte, b'-' | b'.')) {
                    *byte = b'.';
                }
                self.bytes_left -= 1;
                if self.bytes_left == 0 {
                    self.part = Part::Indexed;
                    return if self.is_authority { ControlFlow::Break(()) } else { ControlFlow::Continue(()) };
                }
            }
        }
        ControlFlow::Continue(())
    }

    /// Reads the first byte of an HPACK integer. If all bits of `mask` are set, more bytes follow (RFC 7541, section
    /// 5.1).
    fn begin_number(&mut self, byte: u8, mask: u8) {
        match byte & mask {
            full if full == mask => self.number = Some((usize::from(mask), 0)),
            number => self.finish_number(usize::from(number)),
        }
    }

    fn finish_number(&mut self, number: usize) {
        self.part = match self.part {
            Part::NameIndex => {
                // Index 0 means that the name follows as text, so the field may still turn out to be the authority.
                self.is_authority = number <= AUTHORITY_INDEX;
                if number == 0 { Part::NameLength } else { Part::ValueLength }
            }
            Part::NameLength => {
                (self.bytes_left, self.matching_bytes) = (number, 0);
                self.is_authority &= number == AUTHORITY_NAME.len();
                if number == 0 { Part::ValueLength } else { Part::Name }
            }
            Part::ValueLength => {
                self.bytes_left = number;
                if number == 0 { Part::Indexed } else { Part::Value }
            }
            part => part,
        };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn frame(kind: u8, flags: u8, payload: &[u8]) -> Vec<u8> {
        let length = u32::try_from(payload.len()).unwrap().to_be_bytes();
        [&length[1..], &[kind, flags, 0, 0, 0, 1], payload].concat()
    }

    /// A literal field that starts with these bytes.
    fn literal(first: &[u8], value: &str) -> Vec<u8> {
        let length = match value.len() {
            short @ ..127 => vec![u8::try_from(short).unwrap()],
            long => {
                vec![127, u8::try_from((long - 127) % 128).unwrap() | 0x80, u8::try_from((long - 127) / 128).unwrap()]
            }
        };
        [first, &length, value.as_bytes()].concat()
    }

    /// The frames of a request with that authority, and with other bytes that look like one.
    fn connection(first: &[u8], authority: &str) -> Vec<u8> {
        let path = literal(&[0x04], "/grpc.health.v1.Health/Check");
        let agent = literal(&[0x00, 3, b'x', b'-', b'a'], "a:1,b:2");
        let block = [&[0x83, 0x86, 0x3f, 0xe1, 0x1f], &path[..], &literal(first, authority), &agent].concat();
        let padded = [&[2, 0, 0, 0, 0, 9], &block[..], &[0, 0]].concat();
        [
            b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".to_vec(),
            frame(4, 0, &[]),
            frame(HEADERS, 4, &block),
            frame(0, 1, &literal(&[0x01], "a:1,b:2")),
            frame(HEADERS, 4 | PADDED | PRIORITY, &padded),
        ]
        .concat()
    }

    #[test]
    fn an_authority_of_several_addresses_is_rewritten_in_place() {
        let many = "10.0.0.1:50051,".repeat(20);
        let cases = [
            ("127.0.0.1:1,127.0.0.1:2", "127.0.0.1.1.127.0.0.1.2".to_owned()),
            ("/run/postrider.sock", ".run.postrider.sock".to_owned()),
            ("shop-1.example", "shop-1.example".to_owned()),
            (&many, "10.0.0.1.50051.".repeat(20)),
        ];
        let name = [&[0x40, 10], AUTHORITY_NAME].concat();
        for (input, expected) in cases {
            for first in [&[0x41][..], &[0x01], &[0x11], &name] {
                let (input, expected) = (connection(first, input), connection(first, &expected));
                for piece in [1, 2, 7, input.len()] {
                    let mut bytes = input.clone();
                    let mut authorities = AuthorityRewriter::new();
                    bytes.chunks_mut(piece).for_each(|piece| authorities.rewrite(piece));
                    assert_eq!(bytes, expected, "in pieces of {piece}");
                }
            }
        }
    }

    #[test]
    fn headers_in_several_frames_are_unfinished_until_the_last_byte() {
        let mut authorities = AuthorityRewriter::new();
        let mut unfinished_after = |mut bytes: Vec<u8>| {
            authorities.rewrite(&mut bytes);
            authorities.are_headers_unfinished()
        };
        assert!(!unfinished_after(connection(&[0x41], "shop.example")));
        assert!(unfinished_after(frame(HEADERS, 0, &[0x83])));
        assert!(unfinished_after(frame(CONTINUATION, 0, &[0x86])));
        let mut last = frame(CONTINUATION, END_HEADERS, &literal(&[0x04], "/"));
        let end = last.split_off(last.len() - 1);
        assert!(unfinished_after(last));
        assert!(!unfinished_after(end));
        assert!(!unfinished_after(frame(0, 0, &[0; 5])));
    }

    #[test]
    fn arbitrary_bytes_cause_no_panic() {
        let mut bytes: Vec<u8> = (0..200_000_u32).map(|n| (n.wrapping_mul(2_654_435_761) >> 24) as u8).collect();
        AuthorityRewriter::new().rewrite(&mut bytes);
        for byte in 0..=255 {
            AuthorityRewriter::new().rewrite(&mut [byte; 4096]);
        }
    }
}
