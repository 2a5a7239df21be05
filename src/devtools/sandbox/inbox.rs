//! Stores the emails that the test providers received, deduplicated and within limits on their number and size.

use std::{
    collections::{HashMap, VecDeque},
    fmt,
    hash::{DefaultHasher, Hash, Hasher},
    sync::{Arc, OnceLock},
    time::Duration,
};

use bytes::Bytes;
use maud::Html;
use parking_lot::Mutex;
use time::OffsetDateTime;
use tokio::{
    sync::Notify,
    time::{error::Elapsed, timeout},
};

/// The received emails. Clones are cheap and share them; several providers can use one inbox.
#[derive(Clone)]
pub struct Inbox {
    shared: Arc<Shared>,
}

struct Shared {
    limits: InboxLimits,
    store: Mutex<InboxStore>,
    arrived: Notify,
}

impl Default for Inbox {
    fn default() -> Self {
        Self::new(InboxLimits::CONTENT)
    }
}

impl Inbox {
    pub fn new(limits: InboxLimits) -> Self {
        Self { shared: Arc::new(Shared { limits, store: Mutex::default(), arrived: Notify::new() }) }
    }

    /// Every email that is kept, oldest first.
    pub fn all(&self) -> Vec<Arc<Mail>> {
        self.find(|_| true)
    }

    /// The emails to this recipient; case does not matter.
    pub fn by_recipient(&self, address: &str) -> Vec<Arc<Mail>> {
        self.find(|mail| mail.recipients.iter().any(|recipient| recipient.eq_ignore_ascii_case(address)))
    }

    /// The emails with this Message-ID, with or without its angle brackets.
    pub fn by_message_id(&self, message_id: &str) -> Vec<Arc<Mail>> {
        let wanted = bare_message_id(message_id);
        self.find(|mail| mail.message_id == wanted)
    }

    /// The email with this number, while it is kept.
    pub fn get(&self, number: u64) -> Option<Arc<Mail>> {
        let store = self.shared.store.lock();
        store.stored[store.index(number)?].mail.clone()
    }

    /// The totals since the inbox was created, including emails that it has evicted.
    pub fn counts(&self) -> Counts {
        self.shared.store.lock().counts
    }

    /// How many emails arrived, not counting duplicates.
    pub fn count(&self) -> u64 {
        self.counts().mails
    }

    /// Waits up to `max_wait` until the condition holds. It is checked immediately and after every arrival.
    pub async fn wait_until(&self, condition: impl Fn(&Inbox) -> bool, max_wait: Duration) -> Result<(), Elapsed> {
        let wait = async {
            loop {
                // Subscribe before the check, so that an arrival in between is not missed.
                let arrived = self.shared.arrived.notified();
                if condition(self) {
                    return;
                }
                arrived.await;
            }
        };
        timeout(max_wait, wait).await
    }

    /// Stores an email and returns its number; for a duplicate, the number of the original. Duplicates have the same
    /// `identity`: the idempotency key, X-Postrider-Id, or else the Message-ID. An empty `identity` turns deduplication
    /// off.
    pub(super) fn receive(&self, mail: Mail, identity: &str) -> u64 {
        let number = self.shared.store.lock().receive(mail, identity, self.shared.limits);
        self.shared.arrived.notify_waiters();
        number
    }

    /// Removes the matching emails. They stay in the totals, and their numbers are not used again. A duplicate of a
    /// removed email is still recognized, as it would be at a real provider.
    pub(super) fn remove(&self, unwanted: impl Fn(&Mail) -> bool) -> usize {
        let store = &mut *self.shared.store.lock();
        let mut count = 0;
        for mail in store.stored.iter_mut().filter_map(|stored| stored.mail.take_if(|mail| unwanted(mail))) {
            store.bytes -= mail.content.len();
            count += 1;
        }
        count
    }

    /// The matching emails, oldest first.
    pub(super) fn find(&self, wanted: impl Fn(&Mail) -> bool) -> Vec<Arc<Mail>> {
        let store = self.shared.store.lock();
        store.stored.iter().filter_map(|stored| stored.mail.as_ref()).filter(|mail| wanted(mail)).cloned().collect()
    }
}

/// A received email.
#[derive(Clone)]
pub struct Mail {
    /// Its number in this inbox, from 0 in the order of arrival.
    pub number: u64,
    /// The provider that received it.
    pub provider: Arc<str>,
    /// The envelope sender.
    pub sender: String,
    /// The envelope recipients. Recipients that had already received this email are left out; for them it counts as a
    /// duplicate.
    pub recipients: Vec<String>,
    /// Its Message-ID without the angle brackets, or Postrider's ID if the HTTP provider got no Message-ID. Empty if
    /// the email had neither.
    pub message_id: String,
    /// Postrider's message ID, from the header X-Postrider-Id (SMTP) or from the field `message_id` of the JSON (HTTP).
    /// Empty if the email had none.
    pub(crate) postrider_id: String,
    /// The decoded subject; empty if the email has none.
    pub subject: String,
    /// When it arrived, by this machine's clock.
    pub received_at: OffsetDateTime,
    /// How many duplicates of this email arrived.
    pub duplicates: u32,
    /// The headers of the HTTP request, names in lower case, without credentials. Empty for SMTP.
    pub(crate) http_headers: Vec<(String, String)>,
    /// The email as it was received, unless it was dropped to stay within `InboxLimits::bytes`.
    pub content: MailContent,
    /// What the inbox page shows above the email. It is kept, since the page is rendered twice a second.
    pub(super) shown_headers: OnceLock<Option<Html>>,
}

impl Mail {
    /// Creates an email that is received now. All fields except the provider and the content are empty.
    pub(super) fn new(provider: Arc<str>, content: MailContent) -> Self {
        Self {
            number: 0,
            provider,
            sender: String::new(),
            recipients: Vec::new(),
            message_id: String::new(),
            postrider_id: String::new(),
            subject: String::new(),
            received_at: OffsetDateTime::now_utc(),
            duplicates: 0,
            http_headers: Vec::new(),
            content,
            shown_headers: OnceLock::new(),
        }
    }

    /// Postrider's message ID, if Postrider sent the email. Without `postrider_id`, it is taken from the Message-ID,
    /// which is `ID@DOMAIN` unless the client set its own.
    pub fn id(&self) -> &str {
        match self.postrider_id.as_str() {
            "" => self.message_id.split('@').next().unwrap_or_default(),
            id => id,
        }
    }

    /// The header of the HTTP request with this name (in lower case).
    pub fn http_header(&self, name: &str) -> Option<&str> {
        self.http_headers.iter().find(|(key, _)| key == name).map(|(_, value)| value.as_str())
    }
}

/// Prints nothing that could be an address.
impl fmt::Debug for Mail {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Mail")
            .field("number", &self.number)
            .field("provider", &self.provider)
            .field("recipients", &self.recipients.len())
            .field("duplicates", &self.duplicates)
            .finish_non_exhaustive()
    }
}

/// The content of an email.
#[derive(Clone, PartialEq, Eq)]
pub enum MailContent {
    /// The bytes of the MIME message, without dot-stuffing.
    Mime(Bytes),
    /// The bytes of the JSON document.
    Json(Bytes),
    /// The content was dropped to stay within the inbox's byte limit.
    Dropped,
}

impl MailContent {
    /// The bytes; `None` if they were not kept.
    pub fn bytes(&self) -> Option<&Bytes> {
        match self {
            MailContent::Mime(bytes) | MailContent::Json(bytes) => Some(bytes),
            MailContent::Dropped => None,
        }
    }

    fn len(&self) -> usize {
        self.bytes().map_or(0, Bytes::len)
    }
}

/// A Message-ID without its angle brackets.
pub(super) fn bare_message_id(message_id: &str) -> &str {
    message_id.trim().trim_start_matches('<').trim_end_matches('>')
}

/// Limits how many received emails, and how much content, the inbox keeps. Every email is counted regardless.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct InboxLimits {
    /// How many emails are remembered. Duplicates of older ones are not detected.
    pub mails: usize,
    /// How many bytes of content are kept, of the newest emails.
    pub bytes: usize,
    /// Whether emails can be listed and read. Otherwise they are only counted and deduplicated.
    pub listed: bool,
}

impl InboxLimits {
    /// For looking at emails: the last 10,000, with 256 MB of content.
    pub const CONTENT: InboxLimits = InboxLimits { mails: 10_000, bytes: 256 * 1024 * 1024, listed: true };
    /// For load tests: keeps only counts, and detects duplicates among the last million emails.
    pub const COUNTS: InboxLimits = InboxLimits { mails: 1_000_000, bytes: 0, listed: false };
}

/// The totals of everything that an inbox has received.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Counts {
    /// Emails, not counting duplicates.
    pub mails: u64,
    /// Recipients, each counted once per email.
    pub recipients: u64,
    /// Arrivals that were a duplicate for at least one recipient.
    pub duplicates: u64,
}

#[derive(Default)]
struct InboxStore {
    /// The newest emails, with consecutive numbers.
    stored: VecDeque<StoredMail>,
    /// Detects duplicates. The key is a hash of the provider, the recipient and the email's identity (see
    /// `Inbox::receive`). The value is the number of the first email with that key.
    numbers: HashMap<u64, u64>,
    counts: Counts,
    bytes: usize,
    /// The number of the first email whose content is still kept.
    first_number_with_content: u64,
}

struct StoredMail {
    /// The keys of its recipients in `numbers`.
    keys: Vec<u64>,
    /// `None` if the inbox only counts emails (see `InboxLimits::listed`), or if the email was removed.
    mail: Option<Arc<Mail>>,
}

impl InboxStore {
    /// Stores an email for the recipients that have not received it yet, and returns its number. If all have received
    /// it, returns the number of the original.
    fn receive(&mut self, mut mail: Mail, identity: &str, limits: InboxLimits) -> u64 {
        let mut original = None;
        let mut keys = Vec::with_capacity(mail.recipients.len());
        if !identity.is_empty() {
            mail.recipients.retain(|recipient| {
                let key = deduplication_key(&mail.provider, identity, recipient);
                let number_for_recipient = self.numbers.get(&key).copied();
                if number_for_recipient.is_none() {
                    keys.push(key);
                }
                original = original.or(number_for_recipient);
                number_for_recipient.is_none()
            });
        }
        if let Some(number) = original {
            self.count_duplicate(number);
            if mail.recipients.is_empty() {
                return number;
            }
        }
        self.store(mail, keys, limits)
    }

    fn count_duplicate(&mut self, number: u64) {
        self.counts.duplicates += 1;
        let index = self.index(number);
        if let Some(mail) = index.and_then(|index| self.stored[index].mail.as_mut()) {
            Arc::make_mut(mail).duplicates += 1;
        }
    }

    fn store(&mut self, mail: Mail, keys: Vec<u64>, limits: InboxLimits) -> u64 {
        let number = self.counts.mails;
        self.counts.mails += 1;
        self.counts.recipients += mail.recipients.len() as u64;
        self.numbers.extend(keys.iter().map(|key| (*key, number)));
        let mail = limits.listed.then(|| {
            self.bytes += mail.content.len();
            Arc::new(Mail { number, ..mail })
        });
        self.stored.push_back(StoredMail { keys, mail });
        self.enforce_limits(limits);
        number
    }

    fn enforce_limits(&mut self, limits: InboxLimits) {
        while self.stored.len() > limits.mails {
            self.evict_oldest();
        }
        while self.bytes > limits.bytes {
            let Some(index) = self.index(self.first_number_with_content) else { return };
            if let Some(mail) = self.stored[index].mail.as_mut() {
                self.bytes -= mail.content.len();
                Arc::make_mut(mail).content = MailContent::Dropped;
            }
            self.first_number_with_content += 1;
        }
    }

    fn evict_oldest(&mut self) {
        let oldest = self.oldest_number();
        let Some(stored) = self.stored.pop_front() else { return };
        for key in stored.keys {
            self.numbers.remove(&key);
        }
        self.bytes -= stored.mail.map_or(0, |mail| mail.content.len());
        self.first_number_with_content = self.first_number_with_content.max(oldest + 1);
    }

    fn index(&self, number: u64) -> Option<usize> {
        usize::try_from(number.checked_sub(self.oldest_number())?).ok().filter(|index| *index < self.stored.len())
    }

    /// The number of the oldest stored email.
    fn oldest_number(&self) -> u64 {
        self.counts.mails - self.stored.len() as u64
    }
}

fn deduplication_key(provider: &str, identity: &str, recipient: &str) -> u64 {
    let mut hasher = DefaultHasher::new();
    (provider, identity, recipient.to_ascii_lowercase()).hash(&mut hasher);
    hasher.finish()
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;

    use super::*;

    fn receive_at(provider: &str, inbox: &Inbox, identity: &str, recipients: &[&str], bytes: usize) -> u64 {
        let mail = Mail {
            recipients: recipients.iter().map(ToString::to_string).collect(),
            message_id: identity.into(),
            ..Mail::new(provider.into(), MailContent::Mime(vec![b'x'; bytes].into()))
        };
        inbox.receive(mail, identity)
    }

    fn receive(inbox: &Inbox, identity: &str, recipients: &[&str], bytes: usize) -> u64 {
        receive_at("relay", inbox, identity, recipients, bytes)
    }

    #[test]
    fn a_duplicate_is_counted_on_the_original() {
        let inbox = Inbox::default();
        assert_eq!(receive(&inbox, "1", &["a@example.org"], 1), 0);
        assert_eq!(receive(&inbox, "1", &["A@example.org"], 1), 0);
        assert_eq!(receive(&inbox, "2", &["a@example.org"], 1), 1);
        assert_eq!(inbox.counts(), Counts { mails: 2, recipients: 2, duplicates: 1 });
        assert_eq!(inbox.get(0).expect("kept").duplicates, 1);
        assert_eq!(inbox.by_recipient("a@EXAMPLE.org").len(), 2);
        assert_eq!(inbox.by_message_id("<2>").len(), 1);
    }

    #[test]
    fn the_same_mail_for_other_recipients_is_no_duplicate() {
        let inbox = Inbox::default();
        receive(&inbox, "1", &["a@example.org"], 1);
        receive(&inbox, "1", &["a@example.org", "b@example.org"], 1);
        assert_eq!(inbox.counts(), Counts { mails: 2, recipients: 2, duplicates: 1 });
        assert_eq!(inbox.get(1).expect("kept").recipients, ["b@example.org"]);
    }

    #[test]
    fn the_same_identity_at_another_provider_is_no_duplicate() {
        let inbox = Inbox::default();
        receive(&inbox, "1", &["a@example.org"], 1);
        receive_at("gateway", &inbox, "1", &["a@example.org"], 1);
        assert_eq!(inbox.counts().duplicates, 0);
        assert_eq!(inbox.by_message_id("1").len(), 2);
    }

    #[test]
    fn without_an_identity_nothing_is_a_duplicate() {
        let inbox = Inbox::default();
        receive(&inbox, "", &["a@example.org"], 1);
        receive(&inbox, "", &["a@example.org"], 1);
        assert_eq!(inbox.counts(), Counts { mails: 2, recipients: 2, duplicates: 0 });
    }

    #[test]
    fn the_oldest_contents_go_first_and_then_the_oldest_mails() {
        let inbox = Inbox::new(InboxLimits { mails: 3, bytes: 100, listed: true });
        for identity in ["0", "1", "2", "3", "4"] {
            receive(&inbox, identity, &["a@example.org"], 50);
        }
        assert!(inbox.get(1).is_none());
        assert!(inbox.get(2).expect("kept").content == MailContent::Dropped);
        assert_eq!(inbox.get(3).and_then(|mail| mail.content.bytes().map(Bytes::len)), Some(50));
        assert_eq!(inbox.all().len(), 3);
        receive(&inbox, "5", &["a@example.org"], 500);
        assert!(inbox.get(5).expect("kept").content == MailContent::Dropped);
        assert_eq!(receive(&inbox, "0", &["a@example.org"], 1), 6, "forgotten, so it is new");
        assert_eq!(inbox.count(), 7);
    }

    #[test]
    fn a_removed_email_frees_its_bytes_and_keeps_its_number() {
        let inbox = Inbox::new(InboxLimits { mails: 3, bytes: 100, listed: true });
        receive(&inbox, "0", &["a@example.org"], 50);
        receive(&inbox, "1", &["b@example.org"], 50);
        assert_eq!(inbox.remove(|mail| mail.number == 1), 1);
        assert_eq!(receive(&inbox, "1", &["b@example.org"], 50), 1, "a duplicate");
        assert_eq!(receive(&inbox, "2", &["b@example.org"], 50), 2);
        let kept: Vec<_> = inbox.all().iter().map(|mail| (mail.number, mail.content.len())).collect();
        assert_eq!(kept, [(0, 50), (2, 50)]);
    }

    #[test]
    fn an_inbox_that_only_counts_still_detects_duplicates() {
        let inbox = Inbox::new(InboxLimits::COUNTS);
        receive(&inbox, "1", &["a@example.org"], 10);
        receive(&inbox, "1", &["a@example.org"], 10);
        assert_eq!(inbox.counts(), Counts { mails: 1, recipients: 1, duplicates: 1 });
        assert!(inbox.all().is_empty());
    }

    #[tokio::test(start_paused = true)]
    async fn waiting_ends_with_the_arrival_or_the_time() {
        let inbox = Inbox::default();
        let max_wait = Duration::from_secs(5);
        assert!(inbox.wait_until(|inbox| inbox.count() == 1, max_wait).await.is_err());
        let waiting = tokio::spawn({
            let inbox = inbox.clone();
            async move { inbox.wait_until(|inbox| inbox.count() == 1, max_wait).await }
        });
        tokio::task::yield_now().await;
        receive(&inbox, "1", &["a@example.org"], 1);
        assert!(waiting.await.expect("no panic").is_ok());
    }
}
