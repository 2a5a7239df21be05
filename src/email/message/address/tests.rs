use super::*;

#[test]
fn addresses_are_normalized() {
    let table = [
        ("a@example.com", "a@example.com"),
        ("first.last+tag@Example.COM", "first.last+tag@example.com"),
        ("!#$%&'*+-/=?^_`{|}~@example.com", "!#$%&'*+-/=?^_`{|}~@example.com"),
        ("Case.Kept@example.com", "Case.Kept@example.com"),
        ("user@localhost", "user@localhost"),
        ("user@LOCALHOST", "user@localhost"),
        ("user@münchen.example", "user@xn--mnchen-3ya.example"),
        ("user@MÜNCHEN.example", "user@xn--mnchen-3ya.example"),
        ("user@xn--mnchen-3ya.example", "user@xn--mnchen-3ya.example"),
        ("user@почта.рф", "user@xn--80a1acny.xn--p1ai"),
        ("user@例え。jp", "user@xn--r8jz45g.jp"),
        ("иван@example.com", "иван@example.com"),
        ("jose\u{301}@example.com", "jos\u{e9}@example.com"),
        ("\"john doe\"@example.com", "\"john doe\"@example.com"),
        ("\"john.doe\"@example.com", "john.doe@example.com"),
        ("\"j\\ohn\"@example.com", "john@example.com"),
        ("\"a@b\"@example.com", "\"a@b\"@example.com"),
        ("\"a\\\"b\\\\c\"@example.com", "\"a\\\"b\\\\c\"@example.com"),
        ("\"\"@example.com", "\"\"@example.com"),
        ("a@a-b.c-d.example", "a@a-b.c-d.example"),
        ("a@1and1.example", "a@1and1.example"),
        (" a@example.com", "a@example.com"),
        ("a@example.com\t\r\n", "a@example.com"),
        ("\u{a0}a@example.com\u{200b}", "a@example.com"),
        ("\u{202a}a@example.com\u{202c}\u{feff}", "a@example.com"),
        (" \"john doe\"@example.com ", "\"john doe\"@example.com"),
    ];
    for (input, expected) in table {
        let parsed = EmailAddress::parse(input);
        assert_eq!(parsed.as_ref().map(EmailAddress::as_str), Ok(expected), "{input}");
        let again = EmailAddress::parse(expected).map(|a| a.as_str().to_owned());
        assert_eq!(again.as_deref(), Ok(expected), "{input} is not stable");
    }
}

#[test]
fn invalid_addresses_are_refused_with_the_reason() {
    use AddressError::*;
    let table = [
        ("", Empty),
        ("nobody", NoAt),
        ("example.com", NoAt),
        ("@example.com", LocalPart),
        (".@example.com", LocalPart),
        (".a@example.com", LocalDots),
        ("a.@example.com", LocalDots),
        ("a..b@example.com", LocalDots),
        ("a b@example.com", Space),
        ("a\r\nRCPT TO:<b@c.d>@example.com", Space),
        ("a\0@example.com", LocalPart),
        ("a\t@example.com", Space),
        ("a<b>@example.com", LocalCharacter('<')),
        ("Ann <ann@example.com>", AngleBrackets),
        ("<ann@example.com>", AngleBrackets),
        ("ann@example.com, bob@example.com", Several),
        ("ann@example.com;bob@example.com", Several),
        ("a,b@example.com", LocalCharacter(',')),
        ("a(comment)@example.com", LocalCharacter('(')),
        ("a@b@example.com", LocalCharacter('@')),
        ("mailto:a@example.com", LocalCharacter(':')),
        ("\"a\"b@example.com", LocalCharacter('"')),
        ("\"a@example.com\"", LocalCharacter('"')),
        ("\"a\"b\"@example.com", LocalPart),
        ("\"a\\\"@example.com", LocalPart),
        ("\"a\rb\"@example.com", Space),
        ("\"@example.com", LocalCharacter('"')),
        ("a\u{200b}b@example.com", Space),
        ("a\u{202e}b@example.com", Space),
        ("a\u{a0}b@example.com", Space),
        ("a\u{85}b@example.com", Space),
        ("a@", Domain),
        ("a@ example.com", Space),
        ("a@example.com\r\nDATA", Space),
        ("a@example..com", Domain),
        ("a@.example.com", Domain),
        ("a@example.com.", Domain),
        ("a@-example.com", Domain),
        ("a@example-.com", Domain),
        ("a@ex_ample.com", DomainCharacter('_')),
        ("a@example.com;", DomainCharacter(';')),
        ("'a@example.com'", DomainCharacter('\'')),
        ("a@exam\u{200b}ple.com", Space),
        ("a@exa\u{202e}mple.com", Space),
        ("a@exa\u{ad}mple.com", Space),
        ("a@exam\u{200d}ple.com", Space),
        ("a@example.com>", DomainCharacter('>')),
        ("a@xn--zzzzzzzz-.example", Domain),
        ("a@example", SingleLabel),
        ("a@[1.2.3.4]", AddressLiteral),
        ("a@[999.1.1.1]", AddressLiteral),
        ("a@[IPv6:::1]", AddressLiteral),
        ("a@1.2.3.4", AddressLiteral),
    ];
    for (input, reason) in table {
        assert_eq!(EmailAddress::parse(input).map(|_| ()), Err(reason), "{input:?}");
    }
}

#[test]
fn lengths_are_counted_in_the_bytes_that_are_sent() {
    let parse = |local: String, domain: String| EmailAddress::parse(&format!("{local}@{domain}")).map(|_| ());
    let domain = |n: usize| format!("{}.com", vec!["d".repeat(n); 3].join("."));
    assert_eq!(parse("l".repeat(64), "example.com".into()), Ok(()));
    assert!(parse("l".repeat(242), "example.com".into()).is_ok());
    assert_eq!(parse("я".repeat(122), "example.com".into()), Err(AddressError::TooLong));
    assert_eq!(parse("l".repeat(1_000_000), "example.com".into()), Err(AddressError::TooLong));
    assert_eq!(parse("l".into(), domain(63)), Ok(()));
    assert_eq!(parse("l".into(), domain(64)), Err(AddressError::Domain));
    assert_eq!(parse("l".repeat(58), domain(63)), Ok(()));
    assert_eq!(parse("l".repeat(59), domain(63)), Err(AddressError::TooLong));
    assert_eq!(parse("l".into(), "d.".repeat(1_000_000)), Err(AddressError::TooLong));
}

#[test]
fn debug_output_masks_addresses() {
    let address = EmailAddress::parse("ann@example.com").expect("is valid");
    let mailbox = Mailbox { name: Some("Ann".into()), address: address.clone() };
    assert_eq!(format!("{address:?} {mailbox:?}"), "EmailAddress(…) Mailbox(…)");
}

#[test]
fn an_address_has_a_local_part_and_a_domain() {
    let address = EmailAddress::parse("\"a@b\"@Example.com").expect("is valid");
    assert_eq!((address.local(), address.domain(), address.is_ascii()), ("\"a@b\"", "example.com", true));
    assert!(!EmailAddress::parse("иван@example.com").expect("is valid").is_ascii());
}
