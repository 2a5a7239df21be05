//! Parses a whole email that another program has written, within limits.
//!
//! At a limit, `mail-parser` leaves the rest of the email unread. That rest could hide a file from the policy, so such
//! an email is an error here.

use std::iter;

use mail_parser::{Message, MessageParser, MessagePart, PartFlags};

/// How deeply multiparts and emails may be nested. Postfix has the same limit (`mime_nesting_limit`).
pub(crate) const MAX_DEPTH: usize = 100;

/// How many parts an email may have, and how many headers. Each takes far more memory than its text.
const MAX_ITEMS: usize = 100_000;

/// Why an email is not parsed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum Unreadable {
    #[error("its parts are nested more than {} deep", MAX_DEPTH)]
    TooDeep,
    /// It has so many parts, or parts that never end, that parsing would cost far more than its size suggests.
    #[error("it has too many parts, or parts that never end")]
    TooManyParts,
}

/// Returns `None` if the bytes are not an email.
pub(crate) fn parse(email: &[u8]) -> Result<Option<Message<'_>>, Unreadable> {
    // The limit grows with the email, so that the digest of a busy mailing list fits.
    let max_items = MAX_ITEMS.min(32_768 + email.len() / 16);
    // The parser counts the email itself as a level.
    let parser = MessageParser::new()
        .max_depth(1 + MAX_DEPTH)
        // It keeps a decoded copy of each such level.
        .max_encoded_nesting(1)
        .max_parts(max_items)
        .max_headers(max_items)
        .max_header_values(max_items)
        .max_header_size(email.len());
    let Some(parsed) = parser.parse(email) else { return Ok(None) };
    let unread =
        parsed.parts().find(|part| part.flags().intersects(PartFlags::LIMIT_REACHED | PartFlags::HEADER_LIMIT));
    match unread.map(|part| enclosing(part).count()) {
        Some(MAX_DEPTH..) => Err(Unreadable::TooDeep),
        Some(_) => Err(Unreadable::TooManyParts),
        None => Ok(Some(parsed)),
    }
}

/// The multiparts and emails around a part, the innermost first.
pub(crate) fn enclosing(part: MessagePart<'_>) -> impl Iterator<Item = MessagePart<'_>> {
    iter::successors(Some(part), |part| part.parent().or_else(|| part.message().container())).skip(1)
}

#[cfg(test)]
mod tests {
    use base64::{Engine as _, engine::general_purpose::STANDARD};
    use rand::{RngExt as _, SeedableRng as _, rngs::StdRng};

    use super::*;

    const MESSAGE: &str = "Content-Type: message/rfc822\r\n\r\n";

    fn error(email: &str) -> Option<Unreadable> {
        parse(email.as_bytes()).err()
    }

    fn multiparts(count: usize) -> String {
        (0..count).map(|n| format!("Content-Type: multipart/mixed; boundary=b{n}.\r\n\r\n--b{n}.\r\n")).collect()
    }

    #[test]
    fn multiparts_and_messages_count_together() {
        for deep in [
            MESSAGE.repeat(MAX_DEPTH),
            multiparts(MAX_DEPTH),
            MESSAGE.repeat(MAX_DEPTH / 2) + &multiparts(MAX_DEPTH / 2),
        ] {
            assert_eq!(error(&format!("{deep}Subject: a\r\n\r\nb")), None);
            assert_eq!(error(&format!("{MESSAGE}{deep}Subject: a\r\n\r\nb")), Some(Unreadable::TooDeep));
        }
    }

    #[test]
    fn sibling_parts_are_not_nested() {
        let message = format!("--a\r\n{MESSAGE}Subject: a\r\n\r\nb\r\n");
        let multipart = "--a\r\nContent-Type: multipart/mixed; boundary=b\r\n\r\n--b\r\n\r\nb\r\n--b--\r\n";
        for part in [message.as_str(), multipart] {
            let parts = part.repeat(10 * MAX_DEPTH);
            assert_eq!(error(&format!("Content-Type: multipart/mixed; boundary=a\r\n\r\n{parts}--a--\r\n")), None);
        }
    }

    #[test]
    fn messages_in_digests_and_encoded_messages_count() {
        let digest = |n| format!("Content-Type: multipart/digest; boundary=b{n}.\r\n\r\n--b{n}.\r\n\r\n");
        assert_eq!(error(&(0..=MAX_DEPTH / 2).map(digest).collect::<String>()), Some(Unreadable::TooDeep));

        let inside = MESSAGE.repeat(MAX_DEPTH) + "Subject: a\r\n\r\nb";
        for (encoding, content) in [("base64", STANDARD.encode(&inside)), ("quoted-printable", inside)] {
            let part =
                format!("Content-Type: message/rfc822\r\nContent-Transfer-Encoding: {encoding}\r\n\r\n{content}");
            let email = format!("Content-Type: multipart/mixed; boundary=a\r\n\r\n--a\r\n{part}\r\n--a--\r\n");
            assert_eq!(error(&email), Some(Unreadable::TooDeep), "{encoding}");
        }
    }

    #[test]
    fn an_email_with_far_more_parts_or_headers_than_its_size_suggests_is_refused() {
        let head = "Content-Type: multipart/mixed; boundary=a\r\n\r\n";
        for part in [
            "--a\r\n\r\n",
            "--a\r\nA:\r\nB:\r\nC:\r\n\r\n",
            "--a\r\nContent-Type: text/plain; a=b;c=d;e=f;g=h;i=j;k=l\r\n\r\n",
        ] {
            let email = format!("{head}{}--a--\r\n", part.repeat(100_000));
            assert_eq!(error(&email), Some(Unreadable::TooManyParts), "{part}");
        }
        assert_eq!(error(&format!("{}\r\na", "A:\r\n".repeat(100_000))), Some(Unreadable::TooManyParts));

        let tiny = format!("--a\r\n{MESSAGE}\r\n{}\r\n", "text ".repeat(20));
        assert_eq!(error(&format!("{head}{}--a--\r\n", tiny.repeat(MAX_ITEMS))), Some(Unreadable::TooManyParts));

        let post = format!("--a\r\n{MESSAGE}From: a@b.example\r\nSubject: a\r\n\r\n{}\r\n", "text ".repeat(20));
        assert_eq!(error(&format!("{head}{}--a--\r\n", post.repeat(20_000))), None, "the digest of a mailing list");
    }

    /// An email with a part in each encoding, and a nested email.
    const EMAIL: &str = "From: =?utf-8?q?Ad=C3=A1?= <ada@b.example>\r\nDate: Mon, 05 Jan 2026 10:00:00 +0100\r\n\
        Content-Type: multipart/mixed; boundary=\"x\"\r\n\r\n\
        --x\r\nContent-Type: text/plain; charset=iso-8859-1\r\nContent-Transfer-Encoding: quoted-printable\r\n\r\n\
        Gr=FC=DFe=\r\n\r\n\
        --x\r\nContent-Type: message/rfc822\r\n\r\nSubject: a\r\nContent-Type: multipart/mixed; boundary=y\r\n\r\n\
        --y\r\n\r\nb\r\n--y--\r\n\
        --x\r\nContent-Type: application/pdf; name*0=a; name*1=\"b.pdf\"\r\nContent-Transfer-Encoding: base64\r\n\r\n\
        JVBERi0=\r\n--x--\r\n";

    /// Pieces of syntax that are inserted at random.
    const PIECES: [&str; 16] =
        ["\r\n", "\n", "\n\n", "=\r\n", "--x", "--x--", "--y", "--", "\"", "=?", "?=", "*0*=", ";", " ", "<", "\0"];

    fn mutate(rng: &mut StdRng) -> Vec<u8> {
        let mut email = EMAIL.as_bytes().to_vec();
        for _ in 0..rng.random_range(1..6) {
            let from = rng.random_range(0..=email.len());
            let to = (from + rng.random_range(0..60)).min(email.len());
            let at = rng.random_range(0..=email.len());
            match rng.random_range(0..8) {
                0 => email.truncate(at),
                1 => drop(email.drain(from..to)),
                2 => drop(email.splice(at..at, email[from..to].to_vec())),
                3 if at < to => email.swap(at, to - 1),
                _ => drop(email.splice(at..at, PIECES[rng.random_range(0..PIECES.len())].bytes())),
            }
        }
        email
    }

    #[test]
    fn no_malformed_email_makes_the_parser_panic() {
        let cut_short = "Content-Type: multipart/mixed; boundary=x\n\n\
            --x\nContent-Transfer-Encoding: quoted-printable\n\n=\n--x--\n";
        let mut rng = StdRng::seed_from_u64(7);
        let mutated = (0..5_000).map(|_| mutate(&mut rng));
        let emails = [EMAIL, cut_short].map(|email| email.as_bytes().to_vec()).into_iter().chain(mutated);
        let mut read = 0;
        for email in emails {
            let Some(parsed) = parse(&email).expect("it is within the limits") else { continue };
            assert!(parsed.parts().all(|part| part.decoded().len() <= email.len()));
            read += 1;
        }
        assert!(read > 4_000, "only {read} could still be parsed: the test covers too little");
    }
}
