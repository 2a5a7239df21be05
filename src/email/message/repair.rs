//! The repairs that make an email deliverable. The history of a message lists them.

use std::collections::BTreeSet;

use postrider_primitives::named_enum;

/// The repairs made to one form of an email: the original, or its conversion to fields.
pub type Repairs = BTreeSet<Repair>;

named_enum! {
    /// A change made to an email. The doc of each variant says what made it necessary. Its name is the text that the
    /// history shows, and never quotes the email.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
    pub enum Repair {
        /// A line break in a header had ended the headers early.
        BrokenHeader = "broken header joined",
        /// The From header had no valid address, had a display name without the necessary quotes, or occurred several
        /// times.
        FromRewritten = "From rewritten",
        /// A report, such as a bounce, included an email with a part that the policy refuses.
        ReturnedPart = "part of the returned email left out",
        /// Mail clients could have read the headers or the boundaries of a part in several ways.
        Structure = "MIME structure corrected",
        /// A part was uuencoded, or had content that SMTP or the provider cannot carry, such as a line of over 998
        /// bytes.
        EncodedPart = "part encoded again",
        /// A line of a header had more than 998 bytes.
        FoldedHeader = "long header folded",
        /// A header had bytes that the provider does not support.
        EncodedHeader = "header encoded",
        /// An address header had an encoded address, a name without quotes, or an entry that is not an address or that
        /// the provider does not support.
        AddressHeader = "address header rewritten",
        /// A header occurred several times.
        RepeatedHeader = "repeated headers joined or left out",
        /// A header exceeded a limit, had an invalid value, or would have revealed Bcc recipients.
        HeaderLeftOut = "headers left out",
        /// The provider accepts raw MIME, but could not send this original unchanged.
        Converted = "converted",
        /// The email is a report (RFC 6522), such as a bounce, whose structure the converted form cannot express.
        Report = "report sent as text and attachments",
        /// A text that is not UTF-8 declared no charset, ASCII or an unknown one.
        Charset = "charset of a text detected",
        /// The email had several alternatives of one type.
        Alternatives = "earlier alternatives left out",
        /// A plain text part that accompanies the HTML body was too large to be copied into the HTML.
        TextAttached = "text attached as a file",
        /// The subject was too long for the converted form.
        SubjectCut = "subject cut",
        /// The provider requires a subject.
        SubjectAdded = "subject added",
        /// The provider would evaluate a part of the subject as a template.
        TemplateTag = "template tag in the subject split",
        /// The provider refuses empty attachments.
        EmptyFile = "line end added to an empty file",
        /// A file name was invalid, or the provider refuses its extension.
        FileRenamed = "file renamed",
        /// The provider refuses the extension of a file, and no other extension fits the file's content.
        FileZipped = "file put into a ZIP archive",
        /// An image cannot be shown inside the HTML.
        ImageAttached = "inline image attached",
        /// The content ID of an image had characters that a header cannot carry.
        ContentId = "content ID replaced",
        /// A file had a content ID that neither the HTML nor a calendar refers to.
        UnusedContentId = "unused content ID removed",
        /// A display name exceeded a limit.
        NameCut = "display name cut",
        /// Reply-To had too many addresses, or one that the provider does not support.
        ReplyTo = "Reply-To addresses left out",
        /// The provider requires To, and only Cc named recipients.
        CcAsTo = "Cc sent as To",
        /// The provider requires a To header, but the recipients must not see each other, so they cannot be listed in
        /// one.
        SentSeparately = "sent to each recipient separately",
        /// A text that must fit on one line had a line end, a tab or another control character.
        ControlCharacter = "control characters replaced by spaces",
        /// A text in JSON had half of a character.
        BrokenCharacter = "half of a character replaced",
        /// A body had NUL characters, as React Email writes them under React 18. Gmail is reported to show no text
        /// then.
        NulCharacter = "NUL characters left out",
        /// The email had only attachments, and most providers require a text.
        TextAdded = "empty text added",
        /// The declared media type of a file was invalid, or was one that a file cannot have.
        FileType = "file type detected from the content",
        /// The content of a file was the base64 of the file.
        FileDecoded = "file decoded from base64",
        /// A tag was empty.
        TagLeftOut = "empty tag left out",
        /// The provider sends only under its own address.
        SenderReplaced = "sender replaced by the provider's address",
    }
}

/// Whether a file lacks the header of a PDF, although its name or its type calls it one. It is then mostly an error
/// page of the service that renders the document. Readers accept other text before that header.
pub(crate) fn is_invalid_pdf(filename: &str, content_type: &str, content: &[u8]) -> bool {
    let has_extension = filename.rsplit_once('.').is_some_and(|(_, extension)| extension.eq_ignore_ascii_case("pdf"));
    let is_called_pdf = has_extension || content_type.split(';').next() == Some("application/pdf");
    is_called_pdf && memchr::memmem::find(content, b"%PDF-").is_none()
}

/// The most headers that the history names, and the most characters of each name. The history has one short line.
const MAX_NAMED_HEADERS: usize = 8;
const MAX_NAME_CHARS: usize = 40;

/// The text that the history shows for the headers with these names, which were removed; `None` without any.
pub(crate) fn removed_headers<'a>(names: impl Iterator<Item = &'a str>) -> Option<String> {
    let names: BTreeSet<String> = names.map(|name| name.chars().take(MAX_NAME_CHARS).collect()).collect();
    let shown: Vec<&str> = names.iter().take(MAX_NAMED_HEADERS).map(String::as_str).collect();
    let more = if names.len() > MAX_NAMED_HEADERS { " and more" } else { "" };
    (!names.is_empty()).then(|| format!("removed {}{more}", shown.join(", ")))
}

/// Whether it is a control character, or a line or paragraph separator of Unicode.
pub(crate) fn is_control(c: char) -> bool {
    c.is_control() || matches!(c, '\u{2028}' | '\u{2029}')
}

/// Replaces line ends, tabs and other control characters by spaces, so that the text cannot end a header.
pub(crate) fn on_one_line(text: &str) -> String {
    text.replace(is_control, " ")
}
