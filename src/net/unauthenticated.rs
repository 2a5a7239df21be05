//! Tracks the connections that have not authenticated yet. They are evicted first when the connection limit is reached.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Once},
};

use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio_util::sync::CancellationToken;

/// The most unauthenticated connections that may have unfinished headers. Each makes the server hold up to about 150
/// KB.
const MAX_UNFINISHED_HEADERS: usize = 100;

/// Some calls need no authentication, such as `Watch` of the gRPC health service. This is how many of them an
/// unauthenticated connection may have open. It is enough to watch each service name and to use reflection.
const MAX_CALLS_BEFORE_AUTH: usize = 8;

/// The same limit for a connection that has made an authenticated call.
const MAX_CALLS_AFTER_AUTH: usize = 100;

/// A call with more metadata than this counts as several calls. So an unauthenticated connection can make the server
/// hold at most 16 KiB of metadata.
const METADATA_BYTES_PER_CALL: usize = 2 * 1024;

/// The connections without an authenticated call so far. Clones share the list.
///
/// At the connection limit, the oldest of these is evicted. Clients with credentials authenticate quickly. Without
/// eviction, peers without credentials could occupy all connections. A separate limit, `MAX_UNFINISHED_HEADERS`,
/// applies to those that are in the middle of sending request headers: the server must buffer the headers before it can
/// check an API key.
#[derive(Clone, Debug, Default)]
pub struct UnauthenticatedConnections(Arc<Mutex<EvictionList>>);

#[derive(Debug, Default)]
struct EvictionList {
    /// How many connections were ever registered.
    count: u64,
    /// The connections by order of arrival, each with the token that evicts it.
    evictions: BTreeMap<u64, CancellationToken>,
    /// The numbers of the connections that have started sending request headers and have not finished.
    unfinished: BTreeSet<u64>,
}

/// A connection in the list of [`UnauthenticatedConnections`], until a call is authenticated or it ends.
#[derive(Debug)]
pub struct UnauthenticatedConnection {
    number: u64,
    connections: UnauthenticatedConnections,
    authenticated: Once,
    /// Permits for concurrent calls that need no authentication.
    calls: Arc<Semaphore>,
    /// Canceled when the connection has to make room for another.
    pub evicted: CancellationToken,
}

impl UnauthenticatedConnections {
    pub fn register(&self) -> Arc<UnauthenticatedConnection> {
        let evicted = CancellationToken::new();
        let mut list = self.0.lock();
        list.count += 1;
        let number = list.count;
        list.evictions.insert(number, evicted.clone());
        let calls = Arc::new(Semaphore::new(MAX_CALLS_BEFORE_AUTH));
        Arc::new(UnauthenticatedConnection {
            number,
            connections: self.clone(),
            authenticated: Once::new(),
            calls,
            evicted,
        })
    }

    /// Acquires a permit for a connection. If none is free, evicts the oldest unauthenticated connection and waits for
    /// its permit. Returns `None` if there is none to evict.
    pub async fn make_room(&self, permits: &Arc<Semaphore>) -> Option<OwnedSemaphorePermit> {
        if let Ok(permit) = permits.clone().try_acquire_owned() {
            return Some(permit);
        }
        if !self.evict_oldest() {
            return None;
        }
        permits.clone().acquire_owned().await.ok()
    }

    /// Closes the oldest connection. Returns whether there was one.
    pub fn evict_oldest(&self) -> bool {
        let mut list = self.0.lock();
        let Some(&oldest) = list.evictions.keys().next() else { return false };
        list.evict(oldest);
        true
    }
}

impl EvictionList {
    fn evict(&mut self, number: u64) {
        if let Some(evicted) = self.remove(number) {
            evicted.cancel();
        }
    }

    fn remove(&mut self, number: u64) -> Option<CancellationToken> {
        self.unfinished.remove(&number);
        self.evictions.remove(&number)
    }
}

impl UnauthenticatedConnection {
    /// Marks the headers of a call as unfinished until the returned guard is dropped. If too many connections have
    /// unfinished headers, the oldest of them is evicted.
    pub fn begin_headers(self: &Arc<Self>) -> UnfinishedHeaders {
        let mut list = self.connections.0.lock();
        if list.evictions.contains_key(&self.number) {
            list.unfinished.insert(self.number);
        }
        if list.unfinished.len() > MAX_UNFINISHED_HEADERS
            && let Some(first) = list.unfinished.first().copied()
        {
            list.evict(first);
        }
        UnfinishedHeaders(self.clone())
    }

    /// Removes the connection from the eviction list, and raises its limit of calls that need no authentication.
    pub fn mark_authenticated(&self) {
        // This method runs for every authenticated call. `call_once` makes only the first of them take the lock.
        self.authenticated.call_once(|| {
            self.connections.0.lock().remove(self.number);
            self.calls.add_permits(MAX_CALLS_AFTER_AUTH - MAX_CALLS_BEFORE_AUTH);
        });
    }

    /// Whether one of its calls was authenticated.
    pub fn is_authenticated(&self) -> bool {
        self.authenticated.is_completed()
    }

    /// Acquires a permit for a call that needs no authentication, to be held until the call ends. If too many calls are
    /// open, returns the limit as the error.
    pub fn open_call(&self, metadata_bytes: usize) -> Result<OwnedSemaphorePermit, usize> {
        let counts_as = metadata_bytes.div_ceil(METADATA_BYTES_PER_CALL).max(1);
        let permit = self.calls.clone().try_acquire_many_owned(u32::try_from(counts_as).unwrap_or(u32::MAX));
        permit.map_err(|_| if self.is_authenticated() { MAX_CALLS_AFTER_AUTH } else { MAX_CALLS_BEFORE_AUTH })
    }
}

impl Drop for UnauthenticatedConnection {
    fn drop(&mut self) {
        // This only serves to take the closed connection off the eviction list.
        self.mark_authenticated();
    }
}

/// Marks headers as unfinished until dropped.
#[derive(Debug)]
pub struct UnfinishedHeaders(Arc<UnauthenticatedConnection>);

impl Drop for UnfinishedHeaders {
    fn drop(&mut self) {
        self.0.connections.0.lock().unfinished.remove(&self.0.number);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_oldest_unauthenticated_connection_with_unfinished_headers_is_closed() {
        let unauthenticated = UnauthenticatedConnections::default();
        let all: Vec<Arc<UnauthenticatedConnection>> =
            (0..MAX_UNFINISHED_HEADERS + 3).map(|_| unauthenticated.register()).collect();
        let [authenticated, finished, first, others @ ..] = &all[..] else { panic!("there are more") };
        authenticated.mark_authenticated();
        let _authenticated_headers = authenticated.begin_headers();
        drop(finished.begin_headers());
        let _first_headers = first.begin_headers();
        let (last, others) = others.split_last().unwrap();
        let _headers: Vec<UnfinishedHeaders> = others.iter().map(UnauthenticatedConnection::begin_headers).collect();
        let evicted = || all.iter().map(|one| one.evicted.is_cancelled()).collect::<Vec<bool>>();
        assert!(!evicted().contains(&true));
        let _last_headers = last.begin_headers();
        assert_eq!(evicted()[..4], [false, false, true, false]);
        assert!(!evicted()[4..].contains(&true));
    }
}
