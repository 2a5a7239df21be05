//! Valid emails, damaged as real programs do. Each is refused for a reason that no repair helps with, or arrives at every
//! kind of provider.
//!
//! The cases are always the same. `POSTRIDER_DAMAGE_SEED` chooses others, and more of them.

use std::{collections::HashSet, env, slice};

use base64::{Engine as _, prelude::BASE64_STANDARD};
use mail_parser::MessageParser;
use postrider_config as config;
use postrider_email::{
    delivery::{Outcome, OutcomeClass},
    eml,
    message::{ClientId, EmailAddress, Message, MessageId},
    policy::{MimeRequest, Policy},
};
use postrider_provider::{MissingCapability, Provider, missing_for_all_providers};
use postrider_test_support::{
    http_peer::{Behaviour, HttpPeer, Received},
    providers::{
        Way,
        subject::{SUBJECTS, Subject},
    },
    smtp_peer::{Script, SmtpPeer, say},
    specimen::send_request,
};
use rand::{RngExt as _, SeedableRng as _, rngs::StdRng};
use time::OffsetDateTime;

use super::mime_email::{addressing, mime, texts};
use crate::{
    http_api::{all_recipients, build},
    smtp,
};

/// Enough for each kind of damage alone, each reason for a refusal, and three signed emails.
const CASES: usize = REPAIRABLE.len() + 30;
const CASES_WITH_SEED: usize = 150;
const SEED: u64 = 1;
const GREETING: &str = "Your order is on its way.";
const PDF: &[u8] = b"%PDF-1.7\n\0\xff";
const PROGRAM: &str = "Content-Type: application/pdf\nContent-Transfer-Encoding: base64\n\nTVqQAAMAAAAEAAAA";

/// An email with a text and a PDF, whose lines end in LF.
pub(super) struct Specimen {
    mail_from: &'static str,
    recipients: Vec<&'static str>,
    headers: Vec<Vec<u8>>,
    subtype: &'static str,
    parts: Vec<Vec<u8>>,
}

impl Specimen {
    pub(super) fn new() -> Self {
        let headers = ["From: Shop <shop@example.com>", "To: ada@example.org", "Subject: Order", "MIME-Version: 1.0"];
        let pdf = BASE64_STANDARD.encode(PDF);
        let pdf = format!("Content-Type: application/pdf; name=a.pdf\nContent-Transfer-Encoding: base64\n\n{pdf}");
        Self {
            mail_from: "shop@example.com",
            recipients: vec!["ada@example.org"],
            headers: headers.map(Vec::from).into(),
            subtype: "mixed",
            parts: vec![format!("Content-Type: text/plain; charset=utf-8\n\n{GREETING}\n").into(), pdf.into()],
        }
    }

    pub(super) fn add(&mut self, header: impl Into<Vec<u8>>) {
        self.headers.push(header.into());
    }

    pub(super) fn remove(&mut self, name: &str) {
        self.headers.retain(|header| !header.starts_with(format!("{name}:").as_bytes()));
    }

    pub(super) fn set(&mut self, name: &str, value: impl AsRef<[u8]>) {
        self.remove(name);
        self.headers.insert(0, [name.as_bytes(), b": ", value.as_ref()].concat());
    }

    pub(super) fn attach(&mut self, part: impl Into<Vec<u8>>) {
        self.parts.push(part.into());
    }

    /// Names none of two recipients in a header.
    pub(super) fn hide_recipients(&mut self) {
        self.recipients = vec!["ada@example.org", "bob@example.org"];
        self.set("To", "undisclosed-recipients:;");
    }

    fn data(&self) -> Vec<u8> {
        let mut data = self.headers.join(&b'\n');
        data.extend(format!("\nContent-Type: multipart/{}; boundary=outer\n\n", self.subtype).bytes());
        self.parts.iter().for_each(|part| data.extend([b"--outer\n".as_slice(), part, b"\n"].concat()));
        data.extend(b"--outer--\n");
        data
    }

    /// Its message if the default policy accepts it, else the first violation.
    pub(super) fn submit(&self) -> Result<Message, String> {
        let recipients = self.recipients.iter().map(|address| EmailAddress::parse(address).unwrap()).collect();
        let request = MimeRequest { mail_from: self.mail_from.to_owned(), recipients, data: self.data() };
        let (policy, now) = (Policy::new(&config::Policy::default()), OffsetDateTime::now_utc());
        let draft = eml::read_mime(&request, MessageId::new_at(now), now, &policy);
        match draft.and_then(|draft| policy.check_mime(&draft, now).map(|()| draft)) {
            Ok(draft) => Ok(Message::new(ClientId::new("shop"), now, draft.email)),
            Err(violations) => Err(violations.listed()[0].description.clone()),
        }
    }
}

pub(super) type Damage = fn(&mut Specimen);

/// What a mail client can still show.
const REPAIRABLE: &[Damage] = &[
    |it| it.parts[0].extend(b"Gr\xc3\xbc\xc3\x9fe an M\xfcller\n"),
    |it| it.parts[0].extend("a long line ".repeat(100).bytes()),
    |it| it.parts[0].extend(b"\0\x1b[31m\r.\n"),
    |it| it.attach(b"Content-Type: text/html\n\n<p>K\xf6ln</p>"),
    |it| it.attach("Content-Type: text/plain; charset=x-unheard-of\n\nKöln"),
    |it| it.attach("Content-Transfer-Encoding: base64\n\nSGVsbG8=\n-- \nThe list's footer"),
    |it| it.attach("Content-Type: multipart/alternative; boundary=a\n\n--a\n\nOne\n--a\n\nTwo\n--a--"),
    |it| it.attach("Content-Type: multipart/alternative; boundary=a\n\nA text in no part"),
    |it| it.attach(""),
    |it| it.attach("Content-Type: text/csv; name=orders.csv\n"),
    |it| it.attach("Content-Type: text/plain; name=debug.tmp\n\nStarted."),
    |it| it.attach("Content-Type: text/plain\nContent-Disposition: attachment\n\nNo name."),
    |it| it.attach(format!("Content-Type: text/csv; name=\"{}.csv\"\n\na;b", "ä".repeat(200))),
    |it| it.attach("Content-Type: message/rfc822\n\nSubject: Köln\n\nForwarded."),
    |it| it.attach("Content-Type: image/webp; name=a.webp\n\nRIFF\0\0\0\0WEBPVP8 "),
    |it| {
        it.attach("Content-Type: text/html\n\n<img src=\"cid:logo\">");
        it.attach("Content-Type: image/gif\nContent-ID: <logo>\n\nGIF89a\x01\0\x01\0\0\0\0");
        it.attach("Content-Type: image/gif\nContent-ID: <logo>\n\nGIF89a\x02\0\x02\0\0\0\0");
    },
    |it| {
        it.subtype = "report";
        it.attach("Content-Type: message/delivery-status\n\nAction: failed");
        it.attach(format!("Content-Type: message/rfc822\n\nSubject: Returned\n{PROGRAM}"));
    },
    |it| it.remove("Subject"),
    |it| it.remove("To"),
    |it| it.remove("From"),
    |it| it.remove("MIME-Version"),
    |it| it.set("Subject", "label=value ".repeat(100)),
    |it| it.set("Subject", "a".repeat(1_100)),
    |it| it.set("Subject", "Grüße"),
    |it| {
        it.set("Subject", "Grüße");
        it.parts[0].extend(b"M\xfcller\n");
    },
    |it| it.set("Subject", b"=?iso-8859-1?Q?Gr\xfc\xdfe?="),
    |it| it.set("Subject", "One line\nand another\nBcc: archive@example.com"),
    |it| it.set("From", "root (Cron Daemon)"),
    |it| it.set("From", format!("{} <shop@example.com>", "Müller ".repeat(20))),
    |it| it.set("To", "root"),
    |it| it.set("Date", b"Mo, 2 M\xe4r 2026 10:00:00 +0100"),
    |it| it.set("Message-ID", "12345"),
    |it| it.set("References", "<order-1@example.com>".repeat(300)),
    |it| it.set("Reply-To", "jörg@example.com, a@example.com"),
    |it| it.set("Reply-To", (0..30).map(|number| format!("{number}@example.com, ")).collect::<String>()),
    |it| it.add("Subject: Another"),
    |it| it.add("Content-Type: multipart/alternative; charset="),
    |it| it.add("X-Cron-Env: <SHELL=/bin/sh>\nX-Cron-Env: <HOME=/root>"),
    |it| it.add("DKIM-Signature: v=1; s=a\nDKIM-Signature: v=1; s=b"),
    |it| it.add("List-Id: <a.example.com>\nList-Id: <b.example.com>"),
    |it| it.add(b"X-Office: K\xf6ln"),
    |it| (0..60).for_each(|number| it.add(format!("X-Label-{number}: {}", "a ".repeat(400)))),
    |it| {
        it.remove("To");
        it.add("Cc: ada@example.org");
    },
    Specimen::hide_recipients,
];

/// What the policy forbids, what hides parts from it, and what has no sender, with the beginning of each refusal.
const REFUSED: [(Damage, &str); 3] = [
    (|it| it.attach(PROGRAM), "is detected as"),
    (|it| it.attach(format!("Content-Transfer-Encoding: 7bit\n{PROGRAM}")), "has two different"),
    (
        |it| {
            it.mail_from = "";
            it.remove("From");
        },
        "is missing",
    ),
];

fn sign(specimen: &mut Specimen) {
    let signature = "Content-Type: application/pgp-signature\n\n-----BEGIN PGP SIGNATURE-----";
    specimen.attach(format!("Content-Type: multipart/signed; boundary=s\n\n--s\n\nSigned.\n--s\n{signature}\n--s--"));
}

fn is_signed(case: usize) -> bool {
    case >= REPAIRABLE.len() && case % 10 == 1
}

/// Each kind of damage alone, and then several at a time. One in ten has a reason to be refused, and one is signed.
fn damaged(case: usize, rng: &mut StdRng) -> (Specimen, Option<&'static str>) {
    let mut specimen = Specimen::new();
    if let Some(damage) = REPAIRABLE.get(case) {
        damage(&mut specimen);
        return (specimen, None);
    }
    for _ in 0..rng.random_range(2..7) {
        REPAIRABLE[rng.random_range(0..REPAIRABLE.len())](&mut specimen);
    }
    let refused = case.is_multiple_of(10).then(|| REFUSED[case / 10 % REFUSED.len()]);
    if let Some((damage, _)) = refused {
        damage(&mut specimen);
    }
    if is_signed(case) {
        sign(&mut specimen);
    }
    (specimen, refused.map(|(_, reason)| reason))
}

#[tokio::test]
#[ignore = "slow"]
async fn a_damaged_email_is_refused_for_a_good_reason_or_sent_by_every_kind_of_provider() {
    let mut accounts = Vec::new();
    for subject in SUBJECTS {
        let peer = HttpPeer::start(&[Behaviour::Answer((subject.accept)())]).await;
        accounts.push((subject, build(&(subject.settings)(&Way::to(&peer.base()))), peer));
    }
    let seed: Option<u64> = env::var("POSTRIDER_DAMAGE_SEED").ok().map(|seed| seed.parse().unwrap());
    let cases = if seed.is_some() { CASES_WITH_SEED } else { CASES };
    let server = SmtpPeer::start((0..cases).map(|_| Script::default().on("EHLO", say("250 peer")))).await;
    let relay = smtp::provider(&smtp::settings(server.address));
    let mut rng = StdRng::seed_from_u64(seed.unwrap_or(SEED));
    for case in 0..cases {
        let (specimen, refusal) = damaged(case, &mut rng);
        let shown = format!("case {case}: {:.3000}", specimen.data().escape_ascii().to_string());
        let message = match (specimen.submit(), refusal) {
            (Ok(message), None) => message,
            (Err(found), Some(reason)) if found.starts_with(reason) => continue,
            (found, _) => panic!("{found:?} for {shown}"),
        };
        let is_signed = is_signed(case);
        for (subject, account, peer) in &mut accounts {
            let shown = format!("{}, {shown}", subject.kind);
            if let Some(missing) =
                missing_for_all_providers(&message.email, slice::from_ref(account.capabilities()).iter())
            {
                assert!(is_signed && matches!(missing[..], [MissingCapability::Conversion(_)]), "{missing:?}, {shown}");
                continue;
            }
            assert_accepted(&account.send(send_request(message.clone(), &all_recipients(&message))).await, &shown);
            let mut addressed = String::new();
            while !specimen.recipients.iter().all(|address| addressed.contains(address)) {
                let request = peer.request().await;
                assert_is_taken(subject, &request, &shown);
                addressed += &addressing(subject, &request);
            }
            assert!(peer.is_quiet(), "{shown}");
        }
        // What a relay carries is known only once connected.
        let outcome = relay.send(send_request(message.clone(), &all_recipients(&message))).await;
        if !(is_signed && outcome.verdicts[0].1.detail.ends_with("a part is signed")) {
            assert_accepted(&outcome, &shown);
            assert_is_plain_mime(server.seen().stored.last().unwrap(), &shown);
        }
    }
}

fn assert_accepted(outcome: &Outcome, shown: &str) {
    for (_, verdict) in &outcome.verdicts {
        assert_eq!(verdict.class, OutcomeClass::Accepted, "{}, {shown}", verdict.detail);
    }
}

/// Checks a request against what its provider refuses, and that it has the text and the PDF.
fn assert_is_taken(subject: &Subject, request: &Received, shown: &str) {
    match subject.kind {
        "mailgun" => assert_is_mime(&mime(subject, request).unwrap(), shown),
        "graph" => assert_is_plain_mime(&mime(subject, request).unwrap(), shown),
        "ses" => {
            let mime = mime(subject, request).unwrap();
            assert_is_plain_mime(&mime, shown);
            let (email, mut seen) = (MessageParser::default().parse(&mime).unwrap(), HashSet::new());
            let mut names =
                email.headers().iter().map(|header| header.name()).filter(|name| !name.as_str().starts_with("X-"));
            assert!(names.all(|name| seen.insert(name)), "{shown}");
            assert!(!String::from_utf8_lossy(&mime).contains("name=debug.tmp"), "{shown}");
        }
        kind => {
            let json = request.json();
            let found = texts(&json);
            assert!(found.iter().any(|text| text.contains(GREETING)), "{shown}");
            assert!(found.contains(&BASE64_STANDARD.encode(PDF)), "{shown}");
            let written = json.to_string().to_lowercase();
            assert!(!written.contains(r#""content":"""#), "{shown}");
            if !matches!(kind, "http" | "postmark") {
                assert!(written.contains(r#""to":["#) && !written.contains(r#""subject":"""#), "{shown}");
            }
        }
    }
}

/// Checks MIME for a server without extensions.
fn assert_is_plain_mime(mime: &[u8], shown: &str) {
    assert!(mime.is_ascii(), "{shown}");
    assert_is_mime(mime, shown);
}

/// Checks MIME for a server that takes an 8-bit body.
fn assert_is_mime(mime: &[u8], shown: &str) {
    let head = &mime[..memchr::memmem::find(mime, b"\r\n\r\n").unwrap()];
    assert!(head.is_ascii() && !mime.contains(&0), "{shown}");
    assert!(mime.split(|byte| *byte == b'\n').all(|line| line.len() < 1_000), "{shown}");
    let email = MessageParser::default().parse(mime).unwrap();
    assert!(email.body_text(0).unwrap().contains(GREETING), "{shown}");
    assert!(email.attachments().any(|file| file.decoded() == PDF), "{shown}");
}
