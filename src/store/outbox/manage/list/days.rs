//! Finds the days that a list goes through.

use super::{
    Filter,
    filter::{is_for_pending, status_names},
};
use crate::{
    Outbox, StoreError,
    day::{Day, MAX_DAYS_PER_STATEMENT},
};

/// A day with fewer messages is sparse: planning a statement for it costs more than examining them. A single failed
/// message keeps its day for months, so most days can be like that.
const SPARSE_BELOW: i64 = 200;

/// Days that are scanned together, newest first: one day, or several sparse ones with no other day between them. For
/// pending messages it is all days, since their scan reads no partition.
pub(super) type DayGroup = Vec<Day>;

impl Outbox {
    /// The days with messages in one of the filter's statuses, newest first, according to the tally.
    pub(super) async fn days_with_messages(&self, filter: &Filter) -> Result<Vec<DayGroup>, StoreError> {
        let names = status_names(filter);
        let statement = || {
            sqlx::query!(
                r#"
                select
                    day as "day!", sum(n) < $2::bigint as "is_sparse!",
                    bool_or($1::text[] is null or status = any ($1::status[])) as "has_status!"
                from tally_sum()
                group by day
                order by day desc
                "#,
                names.as_deref() as _,
                SPARSE_BELOW
            )
        };
        let rows = self.database.slow_query_pool.fetch_all_with_retries("list", statement).await?;
        let mut groups = Vec::new();
        for neighbors in rows.chunk_by(|one, other| is_for_pending(filter) || (one.is_sparse && other.is_sparse)) {
            let days = DayGroup::from_iter(neighbors.iter().filter(|row| row.has_status).map(|row| Day::from(row.day)));
            let max_days = if is_for_pending(filter) { usize::MAX } else { MAX_DAYS_PER_STATEMENT };
            groups.extend(days.chunks(max_days).map(<[Day]>::to_vec));
        }
        Ok(groups)
    }
}
