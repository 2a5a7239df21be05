//! Decides which providers are set aside for an email, and for how long.
//!
//! **A provider that has refused an email is set aside for it, as long as another provider may still send it. If it has
//! only deferred the email, or refuses its sender, that other provider must come before it and be no more demoted.**
//! A provider may still send the email if it has not refused it, or only refuses its sender.
//!
//! The round goes on, and is judged, as if a provider that is set aside were not in the chain. Later rounds remember
//! the refusal until its backoff is over, or until it sets nobody aside. That provider is then asked again. Once all
//! have refused the email in the same round, that round decides whether it fails.
//!
//! Everything here is pure. `failover/refusals.rs` applies it to a round.

use std::time::Duration;

use postrider_email::delivery::Refusal;
use postrider_shared_health::DemotionStrength;

const MIN_BACKOFF: Duration = Duration::from_mins(1);

/// The longest backoff after a refusal that lasts until somebody changes the account.
const MAX_BACKOFF_AFTER_DECLINE: Duration = Duration::from_hours(1);

/// The longest backoff after any other refusal.
const MAX_BACKOFF: Duration = Duration::from_mins(5);

/// A provider that is able to send the email.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Standing {
    /// Identifies it, as in [`Candidate`](crate::decision::Candidate).
    pub(crate) position: usize,
    pub(crate) demotion: Option<DemotionStrength>,
    pub(crate) refusal: Option<Refusal>,
    /// Whether that refusal is from an earlier round.
    pub(crate) is_remembered: bool,
}

/// The positions of the providers that are set aside. `providers` are in the order of the chain, by weight.
pub(crate) fn positions(mut providers: Vec<Standing>) -> Vec<usize> {
    // A remembered refusal is forgotten if it sets nobody aside. That provider is asked again, or waited for.
    let before = providers.clone();
    for provider in &mut providers {
        if provider.is_remembered && !provider.is_set_aside(&before) {
            provider.refusal = None;
        }
    }
    providers.iter().filter(|provider| provider.is_set_aside(&providers)).map(|provider| provider.position).collect()
}

impl Standing {
    fn is_set_aside(&self, providers: &[Self]) -> bool {
        let mut others = providers.iter().filter(|other| other.position != self.position);
        match self.refusal {
            None => false,
            // The first provider keeps its own retries. Otherwise a backup that never works would delay the email, or
            // keep the backoff of one to a dead domain from growing.
            Some(Refusal::Deferred | Refusal::Sender) => {
                let mut earlier = providers.iter().take_while(|other| other.position != self.position);
                earlier.any(|other| other.may_still_send() && other.demotion <= self.demotion)
            }
            Some(Refusal::Unclear | Refusal::Declined | Refusal::Content) => others.any(Self::may_still_send),
        }
    }

    /// Whether the email waits for it without using up rounds. It does so for a provider in cooldown for its sender.
    fn may_still_send(&self) -> bool {
        matches!(self.refusal, None | Some(Refusal::Sender))
    }
}

/// For how long a provider stays set aside. This follows from the email's age, so no counter is stored. `expires_in`
/// shortens it, so that a provider that is repaired gets its turn before the email expires.
pub(crate) fn backoff(refusal: Refusal, age: Duration, expires_in: Option<Duration>) -> Duration {
    let by_age = match refusal {
        Refusal::Declined | Refusal::Content => age.saturating_mul(3).min(MAX_BACKOFF_AFTER_DECLINE),
        Refusal::Deferred | Refusal::Sender | Refusal::Unclear => (age / 2).min(MAX_BACKOFF),
    };
    expires_in.map_or(by_age, |time| by_age.min(time / 2)).max(MIN_BACKOFF)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each row has the providers `a`, `b` and `c` in order, and those that are set aside. "earlier" marks a refusal
    /// of an earlier round.
    #[rustfmt::skip]
    const EXAMPLES: &[(&[&str], &str)] = &[
        // A provider that declines, or refuses without a clear reason, is set aside for any other.
        (&["-", "declined"],                            "b"),
        (&["declined", "-"],                            "a"),
        (&["unclear", "-"],                             "a"),
        (&["-", "content", "declined earlier"],         "b c"),
        (&["declined"],                                 ""),
        // One that defers, or refuses the sender, is set aside only for an earlier one that is not more demoted.
        (&["-", "deferred"],                            "b"),
        (&["-", "sender"],                              "b"),
        (&["deferred", "-"],                            ""),
        (&["sender", "-"],                              ""),
        (&["demoted", "deferred"],                      ""),
        (&["demoted", "deferred demoted"],              "b"),
        (&["deferred", "declined", "-"],                "b"),
        // Once all have refused, none is set aside.
        (&["declined", "declined"],                     ""),
        (&["deferred", "declined"],                     ""),
        (&["declined", "unclear"],                      ""),
        // A provider that has refused in an earlier round is then asked again, before the email fails.
        (&["declined", "declined earlier"],             "a"),
        (&["deferred", "deferred earlier"],             ""),
        (&["declined earlier", "content earlier"],      ""),
        // The email waits for a provider that refuses its sender, and leaves the others alone meanwhile.
        (&["declined", "sender"],                       "a"),
        (&["sender", "sender"],                         "b"),
        (&["declined earlier", "sender earlier"],       "a"),
    ];

    fn standing((position, words): (usize, &&str)) -> Standing {
        let has = |word: &str| words.split(' ').any(|other| other == word);
        Standing {
            position,
            demotion: has("demoted").then_some(DemotionStrength::Slow),
            refusal: Refusal::ALL.into_iter().find(|refusal| has(&format!("{refusal:?}").to_lowercase())),
            is_remembered: has("earlier"),
        }
    }

    #[test]
    fn each_example_sets_its_providers_aside() {
        for (chain, expected) in EXAMPLES {
            let set_aside = positions(chain.iter().enumerate().map(standing).collect());
            let names = Vec::from_iter(set_aside.into_iter().map(|position| ["a", "b", "c"][position]));
            assert_eq!(names.join(" "), *expected, "{chain:?}");
        }
    }

    #[test]
    fn the_backoff_grows_with_the_age_and_leaves_a_turn_before_the_expiry() {
        // In minutes: the age, the time until the email expires, and the backoff.
        for (refusal, age, expires_in, expected) in [
            (Refusal::Declined, 0, None, 1),
            (Refusal::Declined, 4, None, 12),
            (Refusal::Content, 64, None, 60),
            (Refusal::Declined, 4, Some(6), 3),
            (Refusal::Declined, 9, Some(1), 1),
            (Refusal::Deferred, 1, None, 1),
            (Refusal::Sender, 6, None, 3),
            (Refusal::Unclear, 64, None, 5),
        ] {
            let found = backoff(refusal, Duration::from_mins(age), expires_in.map(Duration::from_mins));
            assert_eq!(found, Duration::from_mins(expected), "{refusal:?} {age} {expires_in:?}");
        }
    }
}
