//! Finds the days that a list goes through.

use super::{
    Filter,
    filter::{is_for_pending, status_names},
};
use crate::{
    Outbox, StoreError,
    day::{Day, Span, day_spans},
};

/// A day with fewer messages is sparse: planning a statement for it costs more than examining them. A single failed
/// message keeps its day for months, so most days can be like that.
const SPARSE_BELOW: i64 = 200;

/// Days that are scanned together, newest first: one day, or up to a month of sparse ones with no other day between them.
/// Pending messages have a table of their own, so for them each day is sparse, unless an index of the day is to be used.
pub(super) type DayGroup = Span<Day>;

impl Outbox {
    /// The days with messages in one of the filter's statuses, newest first, according to the tally.
    pub(super) async fn days_with_messages(
        &self,
        filter: &Filter,
        has_lookup: bool,
    ) -> Result<Vec<DayGroup>, StoreError> {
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
        let scans_pending = is_for_pending(filter) && !has_lookup;
        for neighbors in rows.chunk_by(|one, other| scans_pending || (one.is_sparse && other.is_sparse)) {
            let days = neighbors.iter().filter(|row| row.has_status).map(|row| Day::from(row.day));
            groups.extend(day_spans(days, |day| *day));
        }
        Ok(groups)
    }
}
