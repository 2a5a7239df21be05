//! Adds to a history what else happens in production: several recipients, crashes, reports, foreign answers and
//! operators.

use std::time::Duration;

use postrider_email::message::UnknownOutcome;
use rand::RngExt;

use super::history::{
    Account, Action, Crash, Email, FEATURES, Fault, Generator, HOUR, History, Kind, MINUTE, Recipient, SECOND,
};

impl History {
    pub fn generate_in_production(seed: u64) -> Self {
        let mut generator = Generator::new(seed.rotate_left(16) ^ 0x5eed);
        let mut history = match seed % 10 {
            0..=2 => generator.errors_and_refusals(),
            3 => generator.refusing_relay(),
            4 => generator.outages_and_refusals(),
            5 => generator.foreign_gateway(),
            6 | 7 => generator.lost_replies_under_keys(),
            _ => generator.outages(),
        };
        history.emails.sort_by_key(|email| email.at);
        let mut history = history.with_errors(seed, |fault| matches!(fault, Fault::Down { .. } | Fault::QuotaUsedUp));
        let additions = [
            Generator::add_holds,
            Generator::add_recipients,
            Generator::add_crashes,
            Generator::add_reports,
            Generator::add_foreign_answers,
            Generator::add_actions,
            Generator::turn_a_provider_off,
        ];
        for add in additions {
            if generator.0.random_bool(0.4) {
                add(&mut generator, &mut history);
            }
        }
        history
    }
}

impl Generator {
    /// One of two providers refuses a few emails, and accepts the others. One or both answer with errors for a while.
    fn errors_and_refusals(&mut self) -> History {
        let mut providers = vec![self.account(), self.account()];
        let (refusing, feature) = (self.pick(&[0, 1]), Some(self.pick(&FEATURES)));
        let (length, interval) = self.pick(&[(3 * MINUTE, 3 * SECOND), (20 * MINUTE, MINUTE), (3 * HOUR, 5 * MINUTE)]);
        let end = MINUTE + self.time(length / 2..length);
        for (index, account) in providers.iter_mut().enumerate() {
            let fault = Fault::Errs { sends: self.0.random_bool(0.5), fails_checks: self.0.random_bool(0.3) };
            let until = if index == refusing { self.pick(&[Duration::ZERO, end, end / 2]) } else { end };
            account.incidents.extend((until > MINUTE).then_some((fault, SECOND..until)));
        }
        providers[refusing] = Account { refuses: feature, errs_first: true, ..providers[refusing].clone() };
        let mut emails = vec![Email { feature, ..Email::ordinary(MINUTE) }; self.pick(&[1, 1, 3])];
        let start = self.pick(&[2 * MINUTE, end]);
        emails.extend(self.emails((0..80).map(|n| start + interval * n).take_while(|at| *at < end + length).collect()));
        History { providers, emails }
    }

    /// A gateway that has worked begins to give foreign answers.
    fn foreign_gateway(&mut self) -> History {
        let fault = Fault::AnswersForeign { sends: self.0.random_bool(0.5) };
        let mut providers =
            vec![Account::healthy(Kind::Api).with(fault, 70 * SECOND..self.time(2 * MINUTE..9 * MINUTE))];
        providers.extend(self.0.random_bool(0.7).then(|| self.account()));
        let interval = self.pick(&[3 * SECOND, 8 * SECOND]);
        History { providers, emails: self.emails((0..40).map(|n| MINUTE + interval * n).collect()) }
    }

    /// A provider with keys loses its replies. It may then be down until it has forgotten the keys.
    fn lost_replies_under_keys(&mut self) -> History {
        let fault = Fault::LosesReplies { hangs: self.0.random_bool(0.3), sends: self.0.random_bool(0.8) };
        let end = MINUTE + self.time(10 * SECOND..4 * MINUTE);
        let key_window = self.pick(&[10 * MINUTE, 24 * HOUR]);
        let mut first = Account { key_window, ..Account::healthy(Kind::ApiWithKeys).with(fault, SECOND..end) };
        if self.0.random_bool(0.5) {
            first = first.with(Fault::Down { fails_checks: true }, end..end + self.pick(&[MINUTE, 15 * MINUTE]));
        }
        let mut providers = vec![first];
        providers.extend(self.0.random_bool(0.5).then(|| self.account()));
        let times = (0..10).map(|_| self.time(MINUTE..end)).collect();
        History { providers, emails: self.emails(times) }
    }

    /// Changes this share of the emails.
    fn change_some(&mut self, history: &mut History, share: f64, change: fn(&mut Self, &mut Email)) {
        for email in &mut history.emails {
            if self.0.random_bool(share) {
                change(self, email);
            }
        }
    }

    pub fn add_holds(&mut self, history: &mut History) {
        self.change_some(history, 0.5, |_, email| email.policy = UnknownOutcome::Hold);
    }

    fn add_recipients(&mut self, history: &mut History) {
        self.change_some(history, 0.3, |generator, email| {
            use Recipient::{Declined, Deferred, Ordinary, Unknown};
            let [second, third] = [(); 2].map(|()| generator.pick(&[Ordinary, Unknown, Deferred, Declined]));
            email.further_recipients = [Some(second), generator.0.random_bool(0.5).then_some(third)];
        });
    }

    fn add_crashes(&mut self, history: &mut History) {
        let share = (4.0 / history.emails.len() as f64).min(1.0);
        self.change_some(history, share, |generator, email| {
            let after_steps = generator.pick(&[0, 1, 2, 2, 2, 3, 4, 5, 6, 8]);
            email.crash = Some(Crash { after_steps, replaces_accounts: generator.0.random_bool(0.2) });
        });
    }

    pub fn add_reports(&mut self, history: &mut History) {
        for account in &mut history.providers {
            account.reports_after = self.pick(&[None, Some(2 * SECOND), Some(20 * SECOND), Some(3 * MINUTE)]);
        }
    }

    fn add_foreign_answers(&mut self, history: &mut History) {
        for account in history.providers.iter_mut().filter(|account| account.kind != Kind::Relay) {
            for (fault, _) in &mut account.incidents {
                if self.0.random_bool(0.5) {
                    *fault = Fault::AnswersForeign { sends: self.0.random_bool(0.5) };
                }
            }
        }
    }

    fn add_actions(&mut self, history: &mut History) {
        self.change_some(history, 0.3, |generator, email| {
            let action = generator.pick(&[Action::Cancel, Action::Retry, Action::Suppress]);
            let longest = generator.pick(&[SECOND / 5, 20 * SECOND, 3 * MINUTE]);
            email.action = Some((action, generator.time(Duration::ZERO..longest)));
        });
    }

    fn turn_a_provider_off(&mut self, history: &mut History) {
        let start = history.emails[0].at + self.time(Duration::ZERO..5 * MINUTE);
        let during = start..start + self.pick(&[20 * SECOND, 3 * MINUTE, 15 * MINUTE]);
        let index = self.0.random_range(0..history.providers.len());
        history.providers[index].incidents.push((Fault::TurnedOff, during));
    }
}
