//! Tests of the stream: what ends a command and the data, however the bytes are split.

use std::{
    collections::VecDeque,
    io,
    pin::Pin,
    task::{Context, Poll},
};

use futures_util::FutureExt as _;
use postrider_test_base::generated;
use proptest::{collection::vec, prelude::*, sample::select};
use tokio::io::{AsyncRead, ReadBuf};

use super::{stream::MAX_COMMAND_BYTES, *};

const SYNTAXES: [Syntax; 2] = [Syntax::Strict, Syntax::Lenient];

/// A reader that returns at most one piece for each read.
struct Pieces(VecDeque<Vec<u8>>);

impl AsyncRead for Pieces {
    fn poll_read(mut self: Pin<&mut Self>, _: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        if let Some(mut piece) = self.0.pop_front() {
            let rest = piece.split_off(piece.len().min(buffer.remaining()));
            buffer.put_slice(&piece);
            if !rest.is_empty() {
                self.0.push_front(rest);
            }
        }
        Poll::Ready(Ok(()))
    }
}

/// A connection that receives the bytes in pieces of these sizes, in turn.
fn stream(mut bytes: &[u8], sizes: &[usize], syntax: Syntax) -> SmtpStream {
    let mut pieces = VecDeque::new();
    for size in sizes.iter().cycle() {
        if bytes.is_empty() {
            break;
        }
        let (piece, rest) = bytes.split_at(bytes.len().min(*size));
        pieces.push_back(piece.to_vec());
        bytes = rest;
    }
    SmtpStream::new(Box::new(tokio::io::join(Pieces(pieces), tokio::io::sink())), syntax)
}

/// Reads a command line. Returns `None` at the end of the input.
fn line(stream: &mut SmtpStream) -> Option<Result<String, LineError>> {
    stream.line().now_or_never().expect("nothing waits").ok()
}

/// Reads the data of an email. Returns `None` if the final dot is missing.
fn data(stream: &mut SmtpStream) -> Option<Vec<u8>> {
    let mut data = Vec::new();
    stream.data(|piece| data.extend_from_slice(piece)).now_or_never().expect("nothing waits").ok()?;
    Some(data)
}

/// Lists everything that a server would read: each command line, the email after DATA, and the credentials after AUTH.
fn transcript(mut stream: SmtpStream, syntax: Syntax) -> Vec<String> {
    let mut all = Vec::new();
    while let Some(line) = line(&mut stream) {
        all.push(format!("{line:?}"));
        let line = match line {
            Ok(line) => line,
            Err(LineError::Malformed) => continue,
            Err(LineError::TooLong | LineError::Tls) => break,
        };
        let Command { verb, arguments } = Command::parse(&line);
        all.push(match verb {
            Verb::Data => format!("{:?}", data(&mut stream)),
            Verb::Auth => {
                let login = SaslCredentials::read(&mut stream, arguments).now_or_never().expect("nothing waits").ok();
                format!("{:?}", login.map(|login| login.map(|login| (login.username, login.password))))
            }
            _ => {
                let path = Path::parse(arguments, "FROM", syntax);
                format!("{:?}", path.map(|path| (path.address, path.parameters().count())))
            }
        });
    }
    all
}

/// A reference implementation of the rules: returns the data and the bytes after it.
fn model(sent: &[u8], syntax: Syntax) -> Option<(Vec<u8>, &[u8])> {
    let all = [b"\r\n", sent].concat();
    let end = all.windows(5).position(|bytes| bytes == b"\r\n.\r\n")?;
    let is_single_dot =
        |at: &usize| all[*at - 2] != b'\r' && all[*at - 1..].starts_with(b"\n.") && all[*at + 1] != b'.';
    let first_single_dot = (2..end + 2).find(is_single_dot).unwrap_or(usize::MAX);
    let is_stuffed_dot = |at: usize| {
        let is_doubled =
            syntax == Syntax::Lenient && at < first_single_dot && all[..at].ends_with(b"\n") && all[at + 1] == b'.';
        all[at] == b'.' && (all[..at].ends_with(b"\r\n") || is_doubled)
    };
    Some(((2..end + 2).filter(|at| !is_stuffed_dot(*at)).map(|at| all[at]).collect(), &sent[end + 3..]))
}

fn text(words: &'static [&'static [u8]], max: usize) -> impl Strategy<Value = Vec<u8>> {
    let word = prop_oneof![20 => select(words).prop_map(<[u8]>::to_vec), 1 => vec(any::<u8>(), 1..4)];
    vec(word, 0..max).prop_map(|words| words.concat())
}

fn sizes() -> impl Strategy<Value = Vec<usize>> {
    vec(prop_oneof![4 => 1..6_usize, 1 => 1..20_000_usize], 1..8)
}

const DATA_PIECES: &[&[u8]] =
    &[b".", b".", b"\r", b"\n", b"\r\n", b"a", b"0123456789 0123456789 0123456789 0123456789"];

#[test]
fn only_crlf_dot_crlf_ends_generated_data() {
    generated::check(2_000, (text(DATA_PIECES, 40), sizes(), select(&SYNTAXES[..])), |(sent, sizes, syntax)| {
        let mut stream = stream(&sent, &sizes, syntax);
        let expected = model(&sent, syntax);
        prop_assert_eq!(data(&mut stream), expected.as_ref().map(|(data, _)| data.clone()));
        if let Some((_, rest)) = expected {
            prop_assert_eq!(transcript(stream, syntax), transcript(self::stream(rest, &[usize::MAX], syntax), syntax));
        }
        Ok(())
    });
}

#[test]
fn generated_content_arrives_unchanged_if_a_dot_after_each_lf_is_doubled() {
    generated::check(1_000, (text(DATA_PIECES, 40), sizes()), |(content, sizes)| {
        let content = [&content[..], b"\r\n"].concat();
        let lines = content.split_inclusive(|byte| *byte == b'\n');
        let mut sent: Vec<u8> = lines.flat_map(|line| [&b"."[..usize::from(line[0] == b'.')], line].concat()).collect();
        sent.extend(b".\r\n");
        prop_assert_eq!(data(&mut stream(&sent, &sizes, Syntax::Lenient)), Some(content));
        Ok(())
    });
}

#[test]
fn any_split_of_a_generated_session_gives_the_same_result() {
    const WORDS: &[&[u8]] = &[
        b"\r\n",
        b"\r\n",
        b"\r\n",
        b"\r",
        b"\n",
        b".",
        b" ",
        b"<",
        b">",
        b"\"",
        b"\\",
        b"@",
        b":",
        b"=",
        b"\xc3\xa9",
        b"a@example.org",
        b"\r\nMAIL FROM:",
        b"\r\nDATA\r\n",
        b"\r\n.\r\n",
        b"\r\nAUTH PLAIN",
        b"\r\nAUTH LOGIN",
        b"AHUAcA==",
        &[b'x'; MAX_COMMAND_BYTES / 2 - 1],
    ];
    generated::check(300, (text(WORDS, 40), sizes(), select(&SYNTAXES[..])), |(sent, sizes, syntax)| {
        let [split, whole] = [&sizes[..], &[usize::MAX]].map(|sizes| transcript(stream(&sent, sizes, syntax), syntax));
        prop_assert_eq!(split, whole);
        Ok(())
    });
}

#[test]
fn dots_are_removed_as_clients_add_them() {
    let cases: [(&str, &str, &str); 6] = [
        ("", "", ""),
        ("..\r\n...a\r\n.b\r\nc.\r\n", ".\r\n..a\r\nb\r\nc.\r\n", ".\r\n..a\r\nb\r\nc.\r\n"),
        ("a\n.\r\nMAIL FROM:<x@y>\r\n", "a\n.\r\nMAIL FROM:<x@y>\r\n", "a\n.\r\nMAIL FROM:<x@y>\r\n"),
        ("a\r\n.\nb\r.\r\n", "a\r\n\nb\r.\r\n", "a\r\n\nb\r.\r\n"),
        ("a\n.b\n.\n\r\n", "a\n.b\n.\n\r\n", "a\n.b\n.\n\r\n"),
        ("a\n..b\n...\r\n", "a\n..b\n...\r\n", "a\n.b\n..\r\n"),
    ];
    for (sent, strict, lenient) in cases {
        let read = SYNTAXES.map(|syntax| data(&mut stream(format!("{sent}.\r\n").as_bytes(), &[1], syntax)));
        assert_eq!(read, [Some(strict.into()), Some(lenient.into())], "{sent:?}");
    }
    assert_eq!(data(&mut stream(b"half a mail\r\n.", &[1], Syntax::Lenient)), None);
}

#[test]
fn only_lenient_syntax_takes_a_bare_lf_and_other_charsets_in_commands() {
    let [strict, lenient] = SYNTAXES.map(|syntax| {
        let mut stream = stream(b"NOOP\r\nMAIL\nRCPT\r\nA\0B\r\nA\rB\r\n\xff\r\nhalf", &[1], syntax);
        std::iter::from_fn(|| line(&mut stream)).collect::<Vec<_>>()
    });
    let (ok, malformed) = (|line: &str| Ok(line.to_owned()), || Err(LineError::Malformed));
    assert_eq!(strict, [ok("NOOP"), malformed(), malformed(), malformed(), malformed()]);
    assert_eq!(lenient, [ok("NOOP"), ok("MAIL"), ok("RCPT"), malformed(), malformed(), ok("\u{fffd}")]);
}

#[test]
fn a_command_may_have_12288_octets() {
    for (length, expected) in [(12_288, Ok(12_288)), (12_289, Err(LineError::TooLong))] {
        let sent = "x".repeat(length) + "\r\n";
        let read = line(&mut stream(sent.as_bytes(), &[usize::MAX], Syntax::Lenient)).expect("a line");
        assert_eq!(read.map(|line| line.len()), expected);
    }
}
