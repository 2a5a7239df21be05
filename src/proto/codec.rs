//! A protobuf codec like tonic's, but the server can check a request before it is decoded.

use std::marker::PhantomData;

use prost::Message;
use tonic::{
    Status,
    codec::{BufferSettings, Codec, DecodeBuf, Decoder},
};
use tonic_prost::{ProstCodec, ProstDecoder, ProstEncoder};

/// The initial size of the buffer for encoded messages, which grows as needed. Most responses have under 100 bytes.
const INITIAL_BUFFER_BYTES: usize = 512;

/// A stream flushes its buffer of encoded protobuf messages once it has this size. This is tonic's default.
const MAX_BUFFERED_BYTES: usize = 32 * 1024;

type RequestCheck = Box<dyn Fn(&[u8]) -> Result<(), Status> + Send>;

tokio::task_local! {
    /// The check of the current call. The generated code creates the codec, so it cannot be an argument.
    static CHECK: RequestCheck;
}

/// Runs a call of a generated server. `check` gets the encoded request, which is not decoded if the check fails.
pub fn with_request_check<F: Future>(
    check: impl Fn(&[u8]) -> Result<(), Status> + Send + 'static,
    call: F,
) -> impl Future<Output = F::Output> {
    CHECK.scope(Box::new(check), call)
}

/// The codec of the services in `proto/`. The generated clients use it too, without a check.
pub(crate) struct CheckedCodec<T, U>(PhantomData<(T, U)>);

impl<T, U> Default for CheckedCodec<T, U> {
    fn default() -> Self {
        Self(PhantomData)
    }
}

impl<T, U> Codec for CheckedCodec<T, U>
where
    T: Message + Send + 'static,
    U: Message + Default + Send + 'static,
{
    type Encode = T;
    type Decode = U;
    type Encoder = ProstEncoder<T>;
    type Decoder = CheckedDecoder<U>;

    fn encoder(&mut self) -> Self::Encoder {
        ProstEncoder::new(BufferSettings::new(INITIAL_BUFFER_BYTES, MAX_BUFFERED_BYTES))
    }

    fn decoder(&mut self) -> Self::Decoder {
        CheckedDecoder(ProstCodec::<T, U>::default().decoder())
    }
}

pub(crate) struct CheckedDecoder<U>(ProstDecoder<U>);

impl<U: Message + Default> Decoder for CheckedDecoder<U> {
    type Item = U;
    type Error = Status;

    fn decode(&mut self, message: &mut DecodeBuf<'_>) -> Result<Option<U>, Status> {
        // tonic passes each message in one piece.
        CHECK.try_with(|check| check(bytes::Buf::chunk(message))).unwrap_or(Ok(()))?;
        self.0.decode(message)
    }

    fn buffer_settings(&self) -> BufferSettings {
        self.0.buffer_settings()
    }
}
