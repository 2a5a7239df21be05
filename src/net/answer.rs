//! Keeps the memory of a large response reserved until it is sent, and frees it if the client stops reading.
//!
//! hyper accepts a frame of any size, and holds it for as long as the client stalls. So a separate task owns the
//! response, and hands hyper copies of small pieces.

use std::{
    future::poll_fn,
    pin::{Pin, pin},
    task::{Context, Poll, ready},
    time::Duration,
};

use axum::BoxError;
use bytes::Bytes;
use http_body::{Body, Frame, SizeHint};
use tokio::sync::mpsc;

use super::memory::AnswerMemory;

const PIECE_BYTES: usize = 64 * 1024;

/// A response is aborted if the client reads no piece for this long.
const STALL_TIMEOUT: Duration = Duration::from_secs(60);

// An `AnswerMemory` is a response's reservation in the memory budget of the process. Dropping it frees the reservation.
impl AnswerMemory {
    /// Wraps the body, so that the reservation is held until hyper has taken its last piece.
    pub fn hold_until_sent<B>(self, body: B) -> PacedBody
    where
        B: Body<Data = Bytes, Error: Into<BoxError>> + Send + 'static,
    {
        let (sender, pieces) = mpsc::channel(1);
        let remaining = body.size_hint().exact();
        tokio::spawn(async move {
            forward(body, &sender).await;
            drop(self);
        });
        PacedBody { pieces, remaining }
    }
}

/// A result of [`Body::poll_frame`]: a frame, an error, or `None` at the end of the body.
type Piece = Option<Result<Frame<Bytes>, BoxError>>;

/// A response body that receives its data piece by piece from the task that holds the memory reservation.
pub struct PacedBody {
    pieces: mpsc::Receiver<Piece>,
    /// How many bytes are left, if that is known.
    remaining: Option<u64>,
}

/// Sends the body to the channel in pieces. Returns `None` if the client is gone or has stopped reading.
async fn forward<B>(body: B, sender: &mpsc::Sender<Piece>) -> Option<()>
where
    B: Body<Data = Bytes, Error: Into<BoxError>>,
{
    let mut body = pin!(body);
    loop {
        let next: Piece = poll_fn(|context| body.as_mut().poll_frame(context).map_err(Into::into)).await;
        if let Some(Ok(frame)) = &next
            && let Some(data) = frame.data_ref()
        {
            for piece in data.chunks(PIECE_BYTES) {
                // A slice would keep the whole response in memory, so the piece is copied.
                send(sender, Some(Ok(Frame::data(Bytes::copy_from_slice(piece))))).await?;
            }
            continue;
        }
        let is_last = !matches!(next, Some(Ok(_)));
        send(sender, next).await?;
        if is_last {
            return Some(());
        }
    }
}

async fn send(sender: &mpsc::Sender<Piece>, piece: Piece) -> Option<()> {
    sender.send_timeout(piece, STALL_TIMEOUT).await.ok()
}

impl Body for PacedBody {
    type Data = Bytes;
    type Error = BoxError;

    fn poll_frame(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Piece> {
        let Some(piece) = ready!(self.pieces.poll_recv(context)) else {
            return Poll::Ready(Some(Err("the client has stopped reading the answer".into())));
        };
        if let (Some(Ok(frame)), Some(remaining)) = (&piece, &mut self.remaining) {
            *remaining = remaining.saturating_sub(frame.data_ref().map_or(0, Bytes::len) as u64);
        }
        Poll::Ready(piece)
    }

    fn size_hint(&self) -> SizeHint {
        self.remaining.map(SizeHint::with_exact).unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::{Instant, timeout};

    use super::*;
    use crate::MemoryBudget;

    const BYTES: usize = 10 * PIECE_BYTES + 1;

    /// A response that takes half of the budget, which is all that responses with stored emails may take together.
    async fn answer(budget: &MemoryBudget) -> axum::body::Body {
        let memory = budget.reserve_content(BYTES).await.expect("there is room");
        axum::body::Body::new(memory.hold_until_sent(axum::body::Body::from(vec![7; BYTES])))
    }

    #[tokio::test(start_paused = true)]
    async fn the_memory_of_an_answer_is_reserved_until_it_is_read_or_dropped() {
        let budget = MemoryBudget::of_size(2 * BYTES, 2 * BYTES);
        let has_room = async || timeout(Duration::from_secs(1), budget.reserve_content(BYTES)).await.is_ok();
        let body = answer(&budget).await;
        assert_eq!(body.size_hint().exact(), Some(BYTES as u64));
        assert!(!has_room().await);
        assert_eq!(axum::body::to_bytes(body, BYTES).await.expect("it is whole"), vec![7; BYTES]);
        assert!(has_room().await);
        drop(answer(&budget).await);
        assert!(has_room().await);
    }

    #[tokio::test(start_paused = true)]
    async fn an_answer_that_is_not_read_frees_its_memory_and_ends_with_an_error() {
        let (budget, start) = (MemoryBudget::of_size(2 * BYTES, 2 * BYTES), Instant::now());
        let unread = answer(&budget).await;
        budget.reserve_content(BYTES).await.expect("there is room");
        assert_eq!(start.elapsed(), STALL_TIMEOUT);
        axum::body::to_bytes(unread, BYTES).await.expect_err("it is cut off");
    }
}
