//! Canceled calls leave nothing behind on their connection.

use std::{future::poll_fn, task::Poll};

use futures_util::FutureExt as _;
use postrider_config as config;
use postrider_store::{Outbox, Store};
use postrider_test_support::{caller::until, postgres::Database};

use super::BOTH;

/// Starts a call that needs a transaction, and cancels it the nth time that it makes progress. Returns `false` if it
/// finished before.
async fn go_away_at(index: u32, outbox: &Outbox) -> bool {
    let mut asking = Box::pin(outbox.database().missing_migrations());
    let mut left = index;
    poll_fn(move |context| {
        left -= 1;
        match asking.poll_unpin(context) {
            Poll::Ready(_) => Poll::Ready(false),
            Poll::Pending if left == 0 => Poll::Ready(true),
            Poll::Pending => Poll::Pending,
        }
    })
    .await
}

#[tokio::test]
async fn no_transaction_stays_open_when_its_call_is_canceled() {
    for pooling in BOTH {
        let db = Database::new().await;
        db.store.close().await;
        db.sessions_ended().await;
        let settings = config::Database { pooling: Some(pooling), max_connections: 2, ..db.settings.clone() };
        let outbox = Store::connect(&settings, &db.url).await.unwrap().outbox;
        outbox.database().missing_migrations().await.unwrap();
        let undone = || async {
            let last = "pg_stat_activity where datname = current_database() and application_name = 'postrider'
                and state = 'idle' and query = 'rollback'";
            db.count(last).await == 1
        };
        // The number of moments at which a call can be canceled depends on how quickly the responses come: on a busy
        // machine each may be there immediately.
        let mut went_away = 0;
        for round in 0..1000 {
            if round >= 10 && went_away > 0 {
                break;
            }
            let mut index = 1;
            while go_away_at(index, &outbox).await {
                until("what was begun is undone", undone).await;
                assert_eq!(outbox.database().missing_migrations().await.unwrap(), 0);
                index += 1;
            }
            went_away += index - 1;
        }
        assert!(went_away > 0, "no call was canceled");
        outbox.database().close().await;
    }
}
