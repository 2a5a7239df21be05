//! Finds the end of an email's data, and undoes the client's dot-stuffing (RFC 5321, section 4.5.2).
//!
//! Only CRLF.CRLF ends the data. A dot beside a bare CR or LF is content, which prevents SMTP smuggling: one email
//! hidden inside another.

use std::sync::LazyLock;

use memchr::memmem::Finder;

use super::Syntax;

static DOT_AFTER_LF: LazyLock<Finder<'static>> = LazyLock::new(|| Finder::new(b"\n."));

/// Decodes the data of one email, however it is split into pieces.
pub(super) struct DataDecoder {
    /// Whether the client may double a dot after a bare LF. Only `Syntax::Lenient` assumes that, and only until the
    /// client leaves such a dot single: two dots are then content, as in a binary file.
    may_double_after_bare_lf: bool,
    state: State,
    /// The previous two bytes, for detecting a line end. Only CR and LF matter here, so other bytes may be
    /// placeholders.
    last: [u8; 2],
}

#[derive(Clone, Copy)]
enum State {
    Text,
    /// After a dot at the beginning of a line.
    Dot,
    /// After a dot at the beginning of a line and a CR. The CR has not been passed to the sink yet.
    DotCr,
    /// After a bare LF and a dot, both already passed to the sink. Some clients double a dot there and others do not,
    /// so a second dot is removed.
    DotAfterBareLf,
}

impl DataDecoder {
    pub(super) fn new(syntax: Syntax) -> Self {
        Self { may_double_after_bare_lf: syntax == Syntax::Lenient, state: State::Text, last: *b"\r\n" }
    }

    /// Passes the content of `input` to `sink`. If `input` contains the end of the data, returns the bytes after that
    /// end.
    pub(super) fn decode<'a>(&mut self, mut input: &'a [u8], sink: &mut impl FnMut(&[u8])) -> Option<&'a [u8]> {
        while let Some((&next, rest)) = input.split_first() {
            (self.state, input) = match (self.state, next) {
                (State::Text, _) => self.text(input, sink),
                (State::Dot, b'\r') => (State::DotCr, rest),
                (State::DotCr, b'\n') => return Some(rest),
                (State::DotCr, _) => {
                    sink(b"\r");
                    (State::Text, input)
                }
                (State::DotAfterBareLf, b'.') => (State::Text, rest),
                (State::DotAfterBareLf, _) => {
                    self.may_double_after_bare_lf = false;
                    (State::Text, input)
                }
                (State::Dot, _) => (State::Text, input),
            };
        }
        None
    }

    /// Reads up to and including the next dot that follows a LF.
    fn text<'a>(&mut self, input: &'a [u8], sink: &mut impl FnMut(&[u8])) -> (State, &'a [u8]) {
        let starts_with_dot = self.last[1] == b'\n' && input.starts_with(b".");
        let dot = if starts_with_dot { 0 } else { DOT_AFTER_LF.find(input).map_or(input.len(), |lf| lf + 1) };
        let (text, rest) = input.split_at(dot);
        sink(text);
        self.last = match *text {
            [] => self.last,
            [only] => [self.last[1], only],
            [.., before, last] => [before, last],
        };
        let Some(rest) = rest.strip_prefix(b".") else { return (State::Text, rest) };
        let is_line_start = self.last == *b"\r\n";
        // The last byte read is the dot. The byte before it does not matter, so it is a placeholder.
        self.last = *b"..";
        if is_line_start {
            return (State::Dot, rest);
        }
        sink(b".");
        let state = if self.may_double_after_bare_lf { State::DotAfterBareLf } else { State::Text };
        (state, rest)
    }
}
