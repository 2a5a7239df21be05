//! Reads command lines and the data of emails from an SMTP connection, and writes replies.
//!
//! Bytes are read into a buffer on the stack, so an idle connection holds almost no memory. Timeouts are left to the
//! caller.

use std::{
    fmt::Display,
    future::poll_fn,
    io::{self, Write as _},
    mem::{self, MaybeUninit},
    pin::Pin,
    task::{Poll, ready},
};

use tokio::io::{AsyncRead, AsyncWrite, AsyncWriteExt as _, ReadBuf};

use super::{Syntax, data::DataDecoder};
use crate::begins_with_tls;

/// The longest command line including its CRLF, in octets. RFC 5321, section 4.5.3.1.4, requires 512 plus what
/// extensions add; AUTH (RFC 4954, section 4) requires 12,288.
pub(super) const MAX_COMMAND_BYTES: usize = 12_288 + 2;

/// The read size for commands. It is also how many bytes of replies may be buffered before a flush, and the capacity
/// that the buffers of an idle connection shrink to.
const COMMAND_CHUNK_BYTES: usize = 1024;

/// How many bytes of data are read at a time.
const DATA_CHUNK_BYTES: usize = 32 * 1024;

/// A TCP stream, with or without TLS.
pub trait Transport: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Transport for T {}

/// A connection of an SMTP server. Reading fails with `UnexpectedEof` once the client has closed it. Its `syntax` is
/// either strict, which follows RFC 5321 exactly, or lenient, which tolerates the mistakes of real clients.
pub struct SmtpStream {
    transport: Box<dyn Transport>,
    syntax: Syntax,
    /// The bytes received from the client. The bytes before `start` have already been consumed.
    input: Vec<u8>,
    start: usize,
    output: Vec<u8>,
}

/// Why a line is not a valid command.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum LineError {
    /// It has a bare CR or LF or a zero byte, or strict syntax is required and it is not UTF-8.
    #[error("a command is one line that ends in CRLF")]
    Malformed,
    /// The line is over the limit. Its end has not been read, so the session cannot continue.
    #[error("the line is too long")]
    TooLong,
    /// It is the beginning of a TLS handshake. That has no line end, so the session cannot continue.
    #[error("expected a command, not a TLS handshake")]
    Tls,
}

impl SmtpStream {
    pub fn new(transport: Box<dyn Transport>, syntax: Syntax) -> Self {
        Self { transport, syntax, input: Vec::new(), start: 0, output: Vec::new() }
    }

    /// Takes the transport out for a TLS handshake, and leaves this stream closed. Flush the replies first. Input that
    /// was pipelined after STARTTLS is discarded, so that plaintext cannot be injected into the TLS session.
    pub fn take_transport(&mut self) -> Box<dyn Transport> {
        let closed = Self::new(Box::new(tokio::io::empty()), self.syntax);
        mem::replace(self, closed).transport
    }

    /// Buffers a reply. It is sent once no further pipelined command is waiting (RFC 2920, section 3.2).
    pub fn reply(&mut self, reply: impl Display) {
        // Writing to memory does not fail.
        write!(self.output, "{reply}\r\n").unwrap_or_default();
    }

    /// Adds the reply to EHLO: the server's name, the extensions that every SMTP server in this program offers, and the
    /// extensions in `extra`.
    pub fn reply_to_ehlo(&mut self, name: &str, max_bytes: usize, extra: &[&str]) {
        self.reply(format_args!("250-{name}\r\n250-SIZE {max_bytes}"));
        let common = ["8BITMIME", "PIPELINING", "ENHANCEDSTATUSCODES", "SMTPUTF8"];
        let mut extensions = common.iter().chain(extra).peekable();
        while let Some(extension) = extensions.next() {
            let separator = if extensions.peek().is_some() { '-' } else { ' ' };
            self.reply(format_args!("250{separator}{extension}"));
        }
    }

    /// Sends the buffered replies. This is cancel safe: the next call continues where a dropped one stopped.
    pub async fn flush(&mut self) -> io::Result<()> {
        if self.output.is_empty() {
            return Ok(());
        }
        while !self.output.is_empty() {
            match self.transport.write(&self.output).await? {
                0 => return Err(io::ErrorKind::WriteZero.into()),
                written => drop(self.output.drain(..written)),
            }
        }
        self.output.shrink_to(COMMAND_CHUNK_BYTES);
        self.transport.flush().await
    }

    /// Sends the replies and closes the connection for writing.
    pub async fn close(&mut self) -> io::Result<()> {
        self.flush().await?;
        self.transport.shutdown().await
    }

    /// Reads the next command line, without its CRLF. In lenient syntax a bare LF also ends a line, and bytes that are
    /// not UTF-8 become U+FFFD.
    pub async fn line(&mut self) -> io::Result<Result<String, LineError>> {
        // A client that only writes must not make the replies pile up.
        if self.output.len() > COMMAND_CHUNK_BYTES {
            self.flush().await?;
        }
        let mut searched = 0;
        loop {
            let unread = &self.input[self.start..];
            let unread = &unread[..unread.len().min(MAX_COMMAND_BYTES)];
            if begins_with_tls(unread) {
                return Ok(Err(LineError::Tls));
            }
            let mut line_feeds = memchr::memchr_iter(b'\n', &unread[searched..]).map(|offset| searched + offset);
            if let Some(lf) = line_feeds.find(|&lf| self.syntax == Syntax::Lenient || unread[..lf].ends_with(b"\r")) {
                self.start += lf + 1;
                return Ok(read_line(&unread[..lf], self.syntax));
            }
            if unread.len() == MAX_COMMAND_BYTES {
                return Ok(Err(LineError::TooLong));
            }
            searched = unread.len();
            self.flush().await?;
            self.drop_used_input();
            read::<COMMAND_CHUNK_BYTES, _>(&mut self.transport, |bytes| self.input.extend_from_slice(bytes)).await?;
        }
    }

    /// Reads the data of an email up to its final dot, and passes it to `sink` in pieces, with dot-stuffing removed.
    pub async fn data(&mut self, mut sink: impl FnMut(&[u8])) -> io::Result<()> {
        let mut decoder = DataDecoder::new(self.syntax);
        if let Some(rest) = decoder.decode(&self.input[self.start..], &mut sink) {
            self.start = self.input.len() - rest.len();
            return Ok(());
        }
        self.start = self.input.len();
        self.drop_used_input();
        self.flush().await?;
        // Bytes after the end of the data are pipelined commands, so they go into the input buffer.
        let mut decode = |bytes: &[u8]| decoder.decode(bytes, &mut sink).map(|rest| self.input.extend_from_slice(rest));
        // `decode` returns `None` until it has seen the end of the data.
        while read::<DATA_CHUNK_BYTES, _>(&mut self.transport, &mut decode).await?.is_none() {}
        Ok(())
    }

    /// Reads and discards everything until the connection ends.
    pub async fn discard_input(&mut self) {
        while read::<DATA_CHUNK_BYTES, _>(&mut self.transport, |_| ()).await.is_ok() {}
    }

    fn drop_used_input(&mut self) {
        self.input.drain(..mem::take(&mut self.start));
        if self.input.is_empty() {
            self.input.shrink_to(COMMAND_CHUNK_BYTES);
        }
    }
}

/// Waits for up to `N` bytes, and passes them to `consume`.
async fn read<const N: usize, T>(
    transport: &mut Box<dyn Transport>,
    mut consume: impl FnMut(&[u8]) -> T,
) -> io::Result<T> {
    poll_fn(|context| {
        let mut space = [MaybeUninit::uninit(); N];
        let mut buffer = ReadBuf::uninit(&mut space);
        ready!(Pin::new(&mut *transport).poll_read(context, &mut buffer))?;
        Poll::Ready(match buffer.filled() {
            [] => Err(io::ErrorKind::UnexpectedEof.into()),
            bytes => Ok(consume(bytes)),
        })
    })
    .await
}

fn read_line(line: &[u8], syntax: Syntax) -> Result<String, LineError> {
    let line = line.trim_suffix(b"\r");
    let is_text = syntax == Syntax::Lenient || str::from_utf8(line).is_ok();
    if !is_text || memchr::memchr3(b'\r', b'\n', b'\0', line).is_some() {
        return Err(LineError::Malformed);
    }
    Ok(String::from_utf8_lossy(line).into_owned())
}
