//! Makes a failing history as short as it can be.

use super::history::{Email, History};

/// Leaves out emails, incidents and details for as long as the history still fails.
pub fn shrink(mut history: History, fails: impl Fn(&History) -> bool) -> History {
    loop {
        let before = history.clone();
        // A step that has failed is tried again only in the next pass.
        let mut tried = 0;
        while let Some((failures, shorter)) =
            shorter_histories(&history).into_iter().skip(tried).enumerate().find(|(_, shorter)| fails(shorter))
        {
            (tried, history) = (tried + failures, shorter);
        }
        if history == before {
            break;
        }
    }
    history
}

/// Those that leave out the most come first.
fn shorter_histories(history: &History) -> Vec<History> {
    let mut all = Vec::new();
    let mut add = |change: &dyn Fn(&mut History)| {
        let mut shorter = history.clone();
        change(&mut shorter);
        all.extend((shorter != *history).then_some(shorter));
    };
    let count = history.emails.len();
    for length in std::iter::successors(Some(count / 2), |length| Some(length / 2)).take_while(|length| *length > 0) {
        for start in (0..count).step_by(length) {
            add(&|history| drop(history.emails.drain(start..count.min(start + length))));
        }
    }
    if history.providers.len() > 1 {
        add(&|history| drop(history.providers.pop()));
    }
    for (index, account) in history.providers.iter().enumerate() {
        for incident in 0..account.incidents.len() {
            add(&|history| _ = history.providers[index].incidents.remove(incident));
        }
        add(&|history| history.providers[index].reports_after = None);
    }
    let simplifications: [fn(&mut Email); 3] =
        [|email| email.crash = None, |email| email.action = None, |email| email.further_recipients = [None; 2]];
    for simplify in simplifications {
        for index in 0..count {
            add(&|history| simplify(&mut history.emails[index]));
        }
    }
    all
}
