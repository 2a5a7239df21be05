//! Reads and decompresses the body of a call within its size limit and the memory budget, for gRPC and for Connect.
//!
//! A compressed body can be a thousandth of its content, so nothing is allocated for large content before its size is
//! known and reserved. tonic cannot do that, and so never gets a compressed message.
//!
//! A compressed request counts with its real size. While memory is short, requests of unknown size (compressed, or
//! without `Content-Length`) are read one at a time beyond their first 64 KiB.

use std::{
    future::poll_fn,
    io::{self, Read},
    pin::Pin,
    sync::Arc,
    task::{Context, Poll, ready},
};

use bytes::Bytes;
use flate2::bufread::MultiGzDecoder;
use futures_util::future::BoxFuture;
use http_body::{Body as _, Frame};
use postrider_net::{Growth, ReservedMemory};
use postrider_store::max_wait_for_memory;
use tokio::{sync::Semaphore, task::spawn_blocking};
use tonic::{Status, body::Body};

use super::errors;

/// The size of the prefix of a gRPC message: a compression flag and the length.
pub(super) const PREFIX_BYTES: usize = 5;

/// Larger messages are decompressed and converted on a blocking thread, so that they do not delay other calls.
pub(super) const MAX_INLINE_BYTES: usize = 64 * 1024;

/// Limits how many large bodies are decompressed concurrently. The budget does not count a decoder's own memory, which
/// for zstd can be as large as the content.
static DECODERS: Semaphore = Semaphore::const_new(2);

/// The size limit of a body, and its memory reservation. Clones share the reservation.
#[derive(Clone)]
pub(super) struct Limits {
    pub(super) max_bytes: usize,
    /// `None` for calls that need no authentication: anonymous callers must not be able to exhaust the memory budget.
    pub(super) memory: Option<Arc<ReservedMemory>>,
}

/// How a body is compressed.
#[derive(Clone, Copy)]
pub(super) enum Coding {
    Gzip,
    Zstd,
}

/// Compressed data.
#[derive(Clone)]
pub(super) struct Compressed {
    pub(super) coding: Coding,
    pub(super) data: Bytes,
    /// Makes the error for data that is not valid in its coding.
    pub(super) invalid: fn() -> Status,
}

impl Limits {
    pub(super) fn check_size(&self, bytes: usize) -> Result<(), Status> {
        if bytes > self.max_bytes { Err(errors::request_too_large(self.max_bytes)) } else { Ok(()) }
    }

    /// Checks the size that a request has announced, and waits until it can be reserved.
    pub(super) async fn admit(&self, bytes: usize) -> Result<(), Status> {
        self.check_size(bytes)?;
        let Some(memory) = &self.memory else { return Ok(()) };
        memory.admit(bytes, max_wait_for_memory()).await.map_err(|_| errors::memory_full())
    }

    /// Checks the size that a request has so far, and waits until there is room for it.
    async fn admit_part(&self, growth: &mut Growth, bytes: usize) -> Result<(), Status> {
        self.check_size(bytes)?;
        let Some(memory) = &self.memory else { return Ok(()) };
        memory.admit_part(growth, bytes, self.max_bytes, max_wait_for_memory()).await.map_err(|_| errors::memory_full())
    }
}

impl Coding {
    fn decoder(self, data: &[u8]) -> io::Result<Box<dyn Read + '_>> {
        match self {
            // Connect allows an empty body for an empty message.
            _ if data.is_empty() => Ok(Box::new(io::empty())),
            Self::Gzip => Ok(Box::new(MultiGzDecoder::new(data))),
            Self::Zstd => Ok(Box::new(zstd::Decoder::with_buffer(data)?)),
        }
    }
}

impl Compressed {
    /// Returns the content after `offset` zero bytes, and reserves its memory.
    pub(super) async fn decompress(
        self,
        offset: usize,
        limits: &Limits,
        mut growth: Growth,
    ) -> Result<Vec<u8>, Status> {
        if self.data.len() <= MAX_INLINE_BYTES {
            let start = self.read(vec![0; offset], MAX_INLINE_BYTES + 1)?;
            let bytes = start.len() - offset;
            limits.check_size(bytes)?;
            if bytes <= MAX_INLINE_BYTES {
                limits.admit(bytes).await?;
                return Ok(start);
            }
        }
        let (data, max) = (self.clone(), limits.max_bytes + 1);
        let bytes = run_decoder(limits, move || data.measure(max)).await?;
        limits.admit_part(&mut growth, bytes).await?;
        drop(growth);
        let read = move || {
            let mut buffer = Vec::with_capacity(offset + bytes);
            buffer.resize(offset, 0);
            self.read(buffer, bytes)
        };
        run_decoder(limits, read).await
    }

    /// Counts the bytes of the content, up to `max`, without keeping them.
    fn measure(&self, max: usize) -> Result<usize, Status> {
        let decoder = self.coding.decoder(&self.data);
        let counted = decoder.and_then(|decoder| io::copy(&mut decoder.take(max as u64), &mut io::sink()));
        Ok(usize::try_from(counted.map_err(|_| (self.invalid)())?).unwrap_or(max))
    }

    /// Appends up to `max` bytes of the content to the buffer.
    fn read(&self, mut buffer: Vec<u8>, max: usize) -> Result<Vec<u8>, Status> {
        let decoder = self.coding.decoder(&self.data);
        let read = decoder.and_then(|decoder| decoder.take(max as u64).read_to_end(&mut buffer));
        read.map_err(|_| (self.invalid)())?;
        Ok(buffer)
    }
}

/// Runs `work` on a blocking thread, as one of the [`DECODERS`].
async fn run_decoder<T: Send + 'static>(
    limits: &Limits,
    work: impl FnOnce() -> Result<T, Status> + Send + 'static,
) -> Result<T, Status> {
    // The thread owns the permit and the reservation, since it goes on after the call's deadline. The semaphore is
    // never closed.
    let held = (DECODERS.acquire().await.ok(), limits.clone());
    let work = move || {
        let _held = held;
        work()
    };
    spawn_blocking(work).await.unwrap_or_else(|_| Err(errors::panicked()))
}

/// Appends a body to the buffer as it is, and waits for memory beyond the size that was announced.
pub(super) async fn receive(
    mut body: Body,
    mut buffer: Vec<u8>,
    limits: &Limits,
    growth: &mut Growth,
) -> Result<Vec<u8>, Status> {
    let mut received = 0;
    while let Some(frame) = poll_fn(|context| Pin::new(&mut body).poll_frame(context)).await {
        let Ok(data) = frame?.into_data() else { continue };
        received += data.len();
        limits.admit_part(growth, received).await?;
        buffer.extend_from_slice(&data);
    }
    Ok(buffer)
}

/// Reads the body of a gRPC call to its end, and returns its message uncompressed, with the prefix. Every method takes
/// one message, so further ones are dropped.
pub(super) async fn uncompressed_message(body: Body, coding: Coding, limits: Limits) -> Result<Bytes, Status> {
    let mut growth = Growth::default();
    let mut framed = Bytes::from(receive(body, Vec::new(), &limits, &mut growth).await?);
    let [flag, length @ ..] = *framed.first_chunk::<PREFIX_BYTES>().ok_or_else(errors::unreadable_request)?;
    let length = u32::from_be_bytes(length) as usize;
    limits.check_size(length)?;
    if framed.len() < PREFIX_BYTES + length {
        return Err(errors::unreadable_request());
    }
    framed.truncate(PREFIX_BYTES + length);
    // A caller that names a coding may still send a message uncompressed.
    if flag != 1 {
        limits.admit(length).await?;
        return Ok(framed);
    }
    let compressed = Compressed { coding, data: framed.split_off(PREFIX_BYTES), invalid: errors::unreadable_request };
    Ok(with_length(compressed.decompress(PREFIX_BYTES, &limits, growth).await?))
}

/// Writes the length of a gRPC message into the prefix that precedes it.
pub(super) fn with_length(mut framed: Vec<u8>) -> Bytes {
    let length = u32::try_from(framed.len() - PREFIX_BYTES).expect("a request has at most 1 GiB");
    framed[1..PREFIX_BYTES].copy_from_slice(&length.to_be_bytes());
    framed.into()
}

/// A body whose only frame is the result of the future, which runs when the body is read.
pub(super) fn one_frame(data: impl Future<Output = Result<Bytes, Status>> + Send + 'static) -> Body {
    Body::new(OneFrame(Some(Box::pin(data))))
}

struct OneFrame(Option<BoxFuture<'static, Result<Bytes, Status>>>);

impl http_body::Body for OneFrame {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        let Some(future) = &mut self.0 else { return Poll::Ready(None) };
        let data = ready!(future.as_mut().poll(context));
        self.0 = None;
        Poll::Ready(Some(data.map(Frame::data)))
    }
}
