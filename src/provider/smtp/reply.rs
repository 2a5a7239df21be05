//! Parses the replies of an SMTP server.

/// The subject of enhanced codes that are about an address (x.1.x).
pub(super) const ADDRESS_SUBJECT: u16 = 1;

/// The subject of enhanced codes that are about the mail system (x.3.x).
pub(super) const SYSTEM_SUBJECT: u16 = 3;

/// A complete reply (RFC 5321, section 4.2).
#[derive(Clone, PartialEq, Eq)]
pub(crate) struct Reply {
    pub(crate) code: u16,
    /// The last two numbers of the enhanced status code `class.subject.detail` (RFC 2034, RFC 3463). `None` if the
    /// reply has no such code, or its class differs from the first digit of `code`. Subjects: 1 address, 2 mailbox, 3
    /// system, 4 network, 5 protocol, 6 content, 7 policy.
    pub(crate) enhanced: Option<(u16, u16)>,
    /// The text of each line, without the codes.
    pub(crate) lines: Vec<String>,
}

/// The received bytes are not a reply, and more bytes cannot make them one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct InvalidReply;

impl Reply {
    /// Parses the first reply and returns it with its length; `None` if it is incomplete.
    ///
    /// Accepts a code without text, a line end without CR, bytes that are not UTF-8, and lines of more than 1,000
    /// bytes.
    pub(super) fn parse(received: &[u8]) -> Result<Option<(Self, usize)>, InvalidReply> {
        let mut rest = received;
        let mut code = None;
        let mut texts = Vec::new();
        while let Some(end) = memchr::memchr(b'\n', rest) {
            let line = String::from_utf8_lossy(&rest[..end]);
            rest = &rest[end + 1..];
            let (line_code, is_last, text) = split_line(line.trim_end_matches('\r')).ok_or(InvalidReply)?;
            if *code.get_or_insert(line_code) != line_code {
                return Err(InvalidReply);
            }
            texts.push(text.to_owned());
            if is_last {
                return Ok(Some((Self::new(line_code, texts), received.len() - rest.len())));
            }
        }
        Ok(None)
    }

    /// Builds a reply from the text of each line, and strips a leading enhanced code from each.
    pub(super) fn new(code: u16, mut lines: Vec<String>) -> Self {
        let class = code / 100;
        let enhanced = lines.first().and_then(|line| split_enhanced(line, class)).map(|(enhanced, _)| enhanced);
        for line in &mut lines {
            if let Some((_, rest)) = split_enhanced(line, class) {
                let code_length = line.len() - rest.len();
                line.drain(..code_length);
            }
        }
        Self { code, enhanced, lines }
    }

    pub(super) fn text(&self) -> String {
        self.lines.join(" ")
    }

    /// The code for logs and verdicts: `550`, or `550 5.1.1`.
    pub(super) fn code_text(&self) -> String {
        match self.enhanced {
            Some((subject, detail)) => format!("{} {}.{subject}.{detail}", self.code, self.code / 100),
            None => self.code.to_string(),
        }
    }

    /// Whether the command succeeded (2yz).
    pub(super) fn is_success(&self) -> bool {
        self.code / 100 == 2
    }

    /// Whether the command was refused, temporarily or permanently.
    pub(super) fn is_refusal(&self) -> bool {
        self.is_temporary() || self.code / 100 == 5
    }

    /// Whether the command was refused temporarily (4yz).
    pub(super) fn is_temporary(&self) -> bool {
        self.code / 100 == 4
    }

    /// Whether the reply has an enhanced code with this subject (its middle number).
    pub(super) fn has_subject(&self, subject: u16) -> bool {
        self.enhanced.is_some_and(|(reply_subject, _)| reply_subject == subject)
    }

    /// The server's id of an accepted message, if the text has a known form.
    ///
    /// Postfix and similar servers write "queued as ID", Exim "id=ID", Sendmail and OpenSMTPD "ID Message accepted for
    /// delivery", Haraka "Message Queued (ID)", Amazon SES "Ok ID".
    pub(super) fn queue_id(&self) -> Option<String> {
        let text = self.text();
        let words: Vec<&str> = text.split_ascii_whitespace().collect();
        let after_queued_as = words.windows(3).find(|window| starts_with_words(window, "queued", "as"));
        let before_accepted = words.windows(3).find(|window| starts_with_words(&window[1..], "message", "accepted"));
        let after_id = words.iter().find_map(|word| word.strip_prefix("id="));
        // The IDs of Amazon SES are long. The minimum length rules out an ordinary word after "Ok".
        let after_ok = match words.as_slice() {
            [ok, id] if ok.eq_ignore_ascii_case("ok") && id.len() >= 16 => Some(*id),
            _ => None,
        };

        let in_parentheses = words
            .windows(3)
            .find(|window| starts_with_words(window, "message", "queued") && window[2].starts_with('('));

        let announced = after_queued_as.or(in_parentheses).map(|window| window[2]).or(after_id);
        let id = announced.or(before_accepted.map(|window| window[0])).or(after_ok)?;
        // SendGrid's IDs are in base64 for URLs.
        let id = id.trim_matches(|c: char| !c.is_ascii_alphanumeric() && !matches!(c, '-' | '_'));
        // An ID may lack digits by chance, and must then not look like an ordinary word.
        let is_no_word = id.len() >= 8 && (announced.is_some() || id.bytes().all(|byte| byte.is_ascii_hexdigit()));
        let is_id = (4..=255).contains(&id.len()) && (is_no_word || id.bytes().any(|byte| byte.is_ascii_digit()));
        is_id.then(|| id.to_owned())
    }
}

fn starts_with_words(words: &[&str], first: &str, second: &str) -> bool {
    words[0].eq_ignore_ascii_case(first) && words[1].eq_ignore_ascii_case(second)
}

/// The enhanced code at the start of a text, if it has this class, and the rest of the text.
fn split_enhanced(text: &str, class: u16) -> Option<((u16, u16), &str)> {
    let (word, rest) = text.split_once(' ').unwrap_or((text, ""));
    let mut parts = word.split('.').map(|part| match part.len() {
        1..=3 if part.bytes().all(|byte| byte.is_ascii_digit()) => part.parse::<u16>().ok(),
        _ => None,
    });
    let (first, subject, detail) = (parts.next()??, parts.next()??, parts.next()??);
    (parts.next().is_none() && first == class).then(|| ((subject, detail), rest.trim_start()))
}

/// The parts of a line: the code, whether it is the last line, and the text.
fn split_line(line: &str) -> Option<(u16, bool, &str)> {
    let code = line.get(..3).filter(|code| code.bytes().all(|byte| byte.is_ascii_digit()))?;
    let code = code.parse().ok().filter(|code| (200..600).contains(code))?;
    match line.as_bytes().get(3) {
        None => Some((code, true, "")),
        Some(b' ') => Some((code, true, &line[4..])),
        Some(b'-') => Some((code, false, &line[4..])),
        Some(_) => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The code and the text of the first reply, and how many bytes follow it.
    fn parsed(received: &str) -> Result<Option<(String, String, usize)>, InvalidReply> {
        let reply = Reply::parse(received.as_bytes())?;
        Ok(reply.map(|(reply, length)| (reply.code_text(), reply.text(), received.len() - length)))
    }

    #[test]
    fn replies_are_read_as_servers_write_them() {
        let table = [
            ("250 OK\r\n", ("250", "OK", 0)),
            ("250\r\n", ("250", "", 0)),
            ("250 OK\n", ("250", "OK", 0)),
            ("550 5.1.1 no such user\r\n", ("550 5.1.1", "no such user", 0)),
            ("550-5.7.1 first\r\n550 5.7.1 second\r\n", ("550 5.7.1", "first second", 0)),
            ("250-a\r\n250-b\r\n250 c\r\n", ("250", "a b c", 0)),
            ("550 4.7.1 classes disagree\r\n", ("550", "4.7.1 classes disagree", 0)),
            ("250 OK\r\n421 bye\r\n", ("250", "OK", 9)),
        ];
        for (received, (code, text, rest)) in table {
            assert_eq!(parsed(received), Ok(Some((code.to_owned(), text.to_owned(), rest))), "{received:?}");
        }
        let long = format!("250 {}\r\n", "x".repeat(5_000));
        assert_eq!(parsed(&long), Ok(Some(("250".to_owned(), "x".repeat(5_000), 0))));
    }

    #[test]
    fn incomplete_and_invalid_replies_are_distinguished() {
        for unfinished in ["", "25", "250 not ended", "250-not the last\r\n"] {
            assert_eq!(parsed(unfinished), Ok(None), "{unfinished:?}");
        }
        for invalid in ["250-two\r\n550 codes\r\n", "HTTP/1.1 400 Bad Request\r\n", "OK\r\n", "\r\n", "2500 a\r\n"] {
            assert_eq!(parsed(invalid), Err(InvalidReply), "{invalid:?}");
        }
    }

    #[test]
    fn queue_ids_in_known_forms_are_found() {
        let table = [
            ("2.0.0 Ok: queued as 4XyZ1F2bC3z9", Some("4XyZ1F2bC3z9")),
            ("OK id=1tHabc-0000kL-2D", Some("1tHabc-0000kL-2D")),
            ("2.0.0 4B1CWoAS012345 Message accepted for delivery", Some("4B1CWoAS012345")),
            ("2.0.0 1a2b3c4d Message accepted for delivery", Some("1a2b3c4d")),
            ("Ok 0102019-5d41402a-000000", Some("0102019-5d41402a-000000")),
            ("Ok: queued as -Kx_7nT0Q2aVbE1uYzW9g_", Some("-Kx_7nT0Q2aVbE1uYzW9g_")),
            ("Ok: queued as nhIMmONaSFOPcTbiiEntcA", Some("nhIMmONaSFOPcTbiiEntcA")),
            ("2.0.0 facedbad Message accepted for delivery", Some("facedbad")),
            ("Message Queued (6D1B0F52-7C1E-4B7A.1)", Some("6D1B0F52-7C1E-4B7A.1")),
            ("Ok: queued as <4XyZ1F2bC3z9>.", Some("4XyZ1F2bC3z9")),
            ("Message queued for delivery", None),
            ("Outgoing message accepted", None),
            ("Ok: queued as spam", None),
            ("OK", None),
            ("Message accepted for delivery", None),
            ("2.0.0 OK queued", None),
            ("Ok: queued as", None),
        ];
        for (text, expected) in table {
            assert_eq!(Reply::new(250, vec![text.to_owned()]).queue_id().as_deref(), expected, "{text:?}");
        }
    }
}
