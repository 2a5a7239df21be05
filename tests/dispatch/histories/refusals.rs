//! One provider refuses an email while the other is out of service.

use std::time::Duration;

use postrider_email::delivery::Status;

use super::{
    assert_promises,
    history::{Account, DAY, Domain, Email, FEATURES, Fault, Feature, Generator, HOUR, History, Kind, MINUTE, SECOND},
    sample,
    world::{self, Run},
};

const DOWN: Fault = Fault::Down { fails_checks: true };

fn refusing(kind: Kind, feature: Feature) -> Account {
    Account { refuses: Some(feature), ..Account::healthy(kind) }
}

fn email_with(feature: Feature) -> Email {
    Email { feature: Some(feature), ..Email::ordinary(MINUTE) }
}

/// How often the provider got the first email in each hour since that arrived.
fn offers_per_hour<const HOURS: usize>(run: &Run, provider: usize) -> [usize; HOURS] {
    let mut counts = [0; HOURS];
    for call in run.calls.iter().filter(|call| call.email == 0 && call.provider == provider) {
        counts[((call.start - MINUTE).as_secs() / HOUR.as_secs()) as usize] += 1;
    }
    counts
}

fn assert_sent_soon_after(run: &Run, recovery: Duration, case: &str) {
    let (status, at) = run.fates[0].end.unwrap();
    assert!(status == Status::SuccessSent && at < recovery + 20 * SECOND, "{case}: {status:?} at {at:?}");
}

/// The first provider has the fault for an hour. Its backups refuse the first email, and send one a minute.
fn assert_survives_outage(fault: Fault, backup: Kind, backups: usize, feature: Feature) {
    let mut providers = vec![Account::healthy(Kind::Api).with(fault, Duration::ZERO..HOUR)];
    providers.extend(vec![refusing(backup, feature); backups]);
    let mut emails = vec![email_with(feature)];
    emails.extend((1..60).map(|n| Email::ordinary(MINUTE * n + 30 * SECOND)));
    let run = world::run(&History { providers, emails }, 0);

    let case = format!("{fault:?}, {backups} × {backup:?}, {feature:?}");
    assert_sent_soon_after(&run, HOUR, &case);
    let [offers] = offers_per_hour(&run, 1);
    assert!(offers <= 20, "{case}: {offers} offers");
}

#[test]
fn an_email_that_the_backup_refuses_survives_an_outage_of_an_hour() {
    for feature in sample(FEATURES, 2) {
        assert_survives_outage(DOWN, Kind::Relay, 1, feature);
    }
}

/// The sample has each fault, each feature and each kind of backup.
#[test]
#[ignore = "slow"]
fn an_email_that_all_backups_refuse_survives_every_kind_of_outage() {
    let faults = [Fault::Down { fails_checks: false }, Fault::Silent, Fault::QuotaUsedUp, Fault::WrongKey];
    let kinds = [(Kind::Relay, 1), (Kind::Api, 2)];
    let cases = faults.into_iter().flat_map(|fault| FEATURES.map(|feature| (fault, feature)));
    for (index, (fault, feature)) in sample(cases, 5).enumerate() {
        for (kind, backups) in sample([kinds[index % 2], kinds[1 - index % 2]], 2) {
            assert_survives_outage(fault, kind, backups, feature);
        }
    }
}

#[test]
fn a_lost_reply_does_not_make_a_deferring_backup_the_first_provider() {
    let first = Account::healthy(Kind::Api)
        .with(Fault::LosesReplies { hangs: false, sends: false }, Duration::ZERO..MINUTE + SECOND)
        .with(DOWN, MINUTE + SECOND..2 * HOUR);
    let providers = vec![first, refusing(Kind::Relay, Feature::Greylisted)];
    let run = world::run(&History { providers, emails: vec![email_with(Feature::Greylisted)] }, 0);
    assert_sent_soon_after(&run, 2 * HOUR, "after a lost reply");
}

#[test]
#[ignore = "slow"]
fn the_backup_of_a_quiet_shop_is_asked_as_seldom_as_the_manual_says() {
    for (kind, feature, expected) in [
        (Kind::Api, Feature::Large, [4, 1, 1]),
        (Kind::Relay, Feature::Greylisted, [16, 12, 12]),
        (Kind::Relay, Feature::OtherSender, [16, 12, 12]),
        (Kind::ApiWithKeys, Feature::OtherSender, [16, 12, 12]),
    ] {
        let first = Account::healthy(Kind::Api).with(DOWN, Duration::ZERO..3 * HOUR);
        let history = History { providers: vec![first, refusing(kind, feature)], emails: vec![email_with(feature)] };
        let run = assert_promises(&history);
        assert_eq!(offers_per_hour(&run, 1), expected, "{kind:?}, {feature:?}");
    }
}

#[test]
fn a_first_provider_that_declines_an_email_is_left_alone_while_the_backups_key_has_lapsed() {
    let backup = Account::healthy(Kind::Api).with(Fault::WrongKey, Duration::ZERO..2 * HOUR);
    let providers = vec![refusing(Kind::Relay, Feature::Large), backup];
    let run = world::run(&History { providers, emails: vec![email_with(Feature::Large); 5] }, 0);
    assert_eq!(offers_per_hour(&run, 0), [4, 1]);
    assert!(run.fates.iter().all(|fate| fate.end.unwrap().0 == Status::SuccessSent));
}

#[test]
fn a_backup_whose_key_has_lapsed_does_not_change_the_retries_of_an_email_to_a_dead_domain() {
    let backup = Account::healthy(Kind::Api).with(Fault::WrongKey, Duration::ZERO..DAY);
    let emails = vec![Email { domain: Domain::Dead, ..Email::ordinary(MINUTE) }];
    let relay = Account::healthy(Kind::Relay);
    let [alone, with_backup] = [vec![relay.clone()], vec![relay, backup]].map(|providers| {
        offers_per_hour(&world::run_without_jitter(&History { providers, emails: emails.clone() }), 0)
    });
    assert_eq!((alone, with_backup), ([11], [11]));
}

#[test]
fn a_code_reaches_a_backup_that_is_repaired_in_the_first_half_of_its_time() {
    let first = Account::healthy(Kind::Api).with(DOWN, Duration::ZERO..HOUR);
    let backup = Account::healthy(Kind::Relay).with(Fault::RefusesOtherDomains, Duration::ZERO..6 * MINUTE);
    let code = Email { valid_for: Some(10 * MINUTE), ..Email::sign_in_code(MINUTE) };
    let run = world::run(&History { providers: vec![first, backup], emails: vec![code] }, 0);
    assert_eq!(run.fates[0].end.unwrap().0, Status::SuccessSent);
}

/// The first provider is down, and the backup refuses a sender. Either is repaired first. In every other history, another
/// sender of the same domain keeps sending, which singles the refused emails out.
#[test]
fn the_emails_of_a_refused_sender_leave_as_soon_as_any_of_them_gets_through() {
    let mut first_repairs = [0; 2];
    for seed in sample(0..40, 5) {
        let mut generator = Generator::new(seed);
        let [recovery, verified] = [(); 2].map(|()| generator.time(10 * MINUTE..2 * HOUR));
        let first = generator.account().with(DOWN, Duration::ZERO..recovery);
        let backup = refusing(generator.pick(&[Kind::Relay, Kind::ApiWithKeys]), Feature::OtherSender);
        let mut emails = vec![email_with(Feature::OtherSender); generator.pick(&[1, 3])];
        let later = (0..4).map(|n| recovery.min(verified) + SECOND + 40 * SECOND * n);
        emails.extend(later.map(|at| Email { at, ..emails[0] }).collect::<Vec<_>>());
        let others = (1..)
            .map(|n| Email::ordinary(MINUTE + 170 * SECOND * n))
            .take_while(|email| email.at < recovery.min(verified));
        emails.extend(others.filter(|_| seed % 2 == 1));
        emails.sort_by_key(|email| email.at);
        let providers = vec![first, Account { refuses_until: verified, ..backup }];
        let run = world::run(&History { providers, emails: emails.clone() }, seed);

        let is_refused = |index: usize| emails[index].feature.is_some();
        let through = run
            .calls
            .iter()
            .filter(|call| call.delivers && is_refused(call.email))
            .min_by_key(|call| call.end)
            .unwrap();
        first_repairs[through.provider] += 1;
        for fate in (0..emails.len()).filter(|index| is_refused(*index)).take(2).map(|index| &run.fates[index]) {
            let (status, at) = fate.end.unwrap();
            let is_soon = at < through.end + 20 * SECOND;
            assert!(
                status == Status::SuccessSent && is_soon,
                "seed {seed}: {status:?} at {at:?}, not {:?}",
                through.end
            );
        }
    }
    let total: usize = first_repairs.iter().sum();
    assert!(first_repairs.iter().all(|count| *count >= total / 4), "{first_repairs:?}");
}
