use postrider_email::{
    delivery::{ProviderName, SuppressionEntry, SuppressionReason},
    message::{ClientId, EmailAddress, MessageId},
};
use postrider_test_base::generated;
use proptest::{collection::vec, option, prelude::*, sample::select};
use time::{OffsetDateTime, macros::datetime};

use super::*;

const NOW: OffsetDateTime = datetime!(2026-12-01 12:00 UTC);
const THEN: OffsetDateTime = datetime!(2026-03-14 21:30 UTC);

fn read(file: impl AsRef<[u8]>) -> Import {
    <Import>::read(file.as_ref(), &ImportOptions::default(), NOW).unwrap()
}

/// A file, the reasons of its entries, and how many rows are skipped.
const EXPORTS: [(&str, &str, u64); 8] = [
    (
        "status,reason,email,created\n5.1.1,\"550 5.1.1 no such user,\nsorry\",a@x.example,1773523800\n\
         5.2.2,552 5.2.2 mailbox full,b@x.example,1773523800\n5.7.1,Spam,c@x.example,1773523800\n\
         4.0.0,i/o timeout,d@x.example,1773523800\n550,550 no,e@x.example,1773523800\n",
        "BOUNCE",
        4,
    ),
    (
        "address,code,error,created_at\na@x.example,550,,\"Sat, 14 Mar 2026 21:30:00 UTC\"\n\
         b@x.example,552,5.2.2 over quota,\"Sat, 14 Mar 2026 21:30:00 UTC\"\n",
        "BOUNCE",
        1,
    ),
    ("address,tags,created_at\na@x.example,*,\"Sat, 14 Mar 2026 21:30:00 GMT\"\n", "UNSUBSCRIBE", 0),
    (
        "EmailAddress,SuppressionReason,Origin,CreatedAt\na@x.example,HardBounce,Recipient,2026-03-14T17:30:00-04:00\n\
         b@x.example,SpamComplaint,Recipient,2026-03-14T17:30:00-04:00\n",
        "BOUNCE COMPLAINT",
        0,
    ),
    ("EmailAddress,Reason,LastUpdateTime\na@x.example,COMPLAINT,1773523800.0\n", "COMPLAINT", 0),
    (
        "id,email,origin,source_id,created_at\n1,a@x.example,bounce,,2026-03-14 21:30:00.000+00\n\
         2,b@x.example,complaint,,2026-03-14 21:30:00.000+00\n3,c@x.example,manual,,2026-03-14 21:30:00.000+00\n",
        "BOUNCE COMPLAINT MANUAL",
        0,
    ),
    ("a@x.example\tBOUNCE\t2026-03-14T21:30:00.000000+00:00\n", "BOUNCE", 0),
    (
        "Name,E-Mail,Reason,Date,Note\nBlock,a@x.example,COMPLAINED,14.03.2026 21:30,blocked\n\
         Bob,b@x.example,Soft bounce,14.03.2026 21:30,\n",
        "COMPLAINT",
        1,
    ),
];

#[test]
fn exports_of_providers_are_read() {
    for (file, reasons, skipped) in EXPORTS {
        let import = read(file);
        let found: Vec<_> = import.entries.iter().map(|entry| entry.reason.as_str()).collect();
        assert_eq!((found.join(" ").as_str(), import.skipped, import.row_errors), (reasons, skipped, vec![]), "{file}");
        assert_eq!((import.entries[0].address.as_str(), import.entries[0].created_at), ("a@x.example", THEN), "{file}");
    }
}

/// The addresses and reasons that a file imports with these options, or its error.
fn imported_with(file: &str, reason: Option<SuppressionReason>, chosen: Option<&[&str]>) -> Result<String, String> {
    let all_rows = chosen.is_some_and(<[_]>::is_empty);
    let chosen = chosen.map(|conditions| conditions.iter().map(ToString::to_string).collect());
    let import =
        <Import>::read(file.as_bytes(), &ImportOptions { reason, chosen, all_rows, ..Default::default() }, NOW)?;
    assert_eq!(import.row_errors, [""; 0], "{file}");
    let entries = import.entries.iter().map(|entry| format!("{} {}", &entry.address[..1], entry.reason.as_str()));
    Ok(Vec::from_iter(entries).join(", "))
}

fn imported(file: &str, reason: Option<SuppressionReason>) -> Result<String, String> {
    imported_with(file, reason, None)
}

const CONTACTS: &str = "id,created_at,first_name,last_name,email,unsubscribed\n1,2026-03-14,Ada,L,a@x.example,false\n\
    2,2026-03-14,Bob,M,b@x.example,true\n3,2026-03-14,Cy,N,c@x.example,false\n";

/// A file that Postrider does not know, what its error shows, and a condition that chooses the row of `b`.
const UNKNOWN_FILES: [(&str, &str, &str); 12] = [
    (CONTACTS, r#"  unsubscribed: "false" (2), "true" (1)"#, "unsubscribed=true"),
    (
        "EMAIL;LASTNAME;EMAIL_BLACKLISTED\na@x.example;A;No\nb@x.example;B;Yes\n",
        r#"  EMAIL_BLACKLISTED: "No" (1), "Yes" (1)"#,
        "email blacklisted=YES",
    ),
    (
        "senderEmail,email,reason\nnews@x.example,a@x.example,unsubscribed\n,b@x.example,unsubscribed\n",
        r#"  senderEmail: "" (1), "…" (1)"#,
        "senderEmail=",
    ),
    (
        "Email,Type,Details\na@x.example,HardBounce,blocked by a list\nb@x.example,HardBounce,no such user\n",
        r#"  Type: "HardBounce" (2)"#,
        "Details=no such user",
    ),
    (
        "email,reason,detail\na@x.example,bounce,blocked by a list\nb@x.example,bounce,no such user\n",
        r#"  detail: "blocked by a list" (1), "no such user" (1)"#,
        "detail=no such user",
    ),
    (
        "email,status,category\na@x.example,bounced,soft\nb@x.example,bounced,hard\n",
        r#"  category: "hard" (1), "soft" (1)"#,
        "category=hard",
    ),
    ("email,reason\na@x.example,moved to <a@y.example>\nb@x.example,asked\n", r#""moved to …" (1)"#, "reason=asked"),
    ("email,state\na@x.example,NY\nb@x.example,TX\n", r#"  state: "NY" (1), "TX" (1)"#, "state=TX"),
    ("a@x.example,subscribed\nb@x.example,unsubscribed\n", r#"  2: "subscribed" (1)"#, "2=unsubscribed"),
    ("email,\na@x.example,\nb@x.example,x\n", r#"  2: "" (1), "x" (1)"#, "2=x"),
    ("email,status,reason\na@x.example,customer,\nb@x.example,gone,\n", r#"  status: "customer" (1)"#, "status=gone"),
    ("Name,Email,Address\nA,a@x.example,Main Street\nB,b@x.example,Hill\n", r#"  Address: "Hill" (1)"#, "name=b"),
];

#[test]
fn an_unknown_file_is_described_and_not_imported_whatever_the_reason() {
    for (file, shown, _) in UNKNOWN_FILES {
        for reason in [None, Some(SuppressionReason::Unsubscribe)] {
            let error = imported(file, reason).unwrap_err();
            assert!(error.contains(shown) && !error.contains('@'), "{file}: {error}");
            assert!(error.contains("--where COLUMN=VALUE") && error.contains("--all-rows"), "{error}");
        }
    }
    let rows = String::from_iter((0..9).map(|number| format!("{number}@x.example,{number}\n")));
    assert!(imported(&format!("email,id\n{rows}"), None).unwrap_err().contains("  id: many different values\n"));
}

#[test]
fn the_operator_chooses_the_rows_of_an_unknown_file() {
    let manual = Some(SuppressionReason::Manual);
    for (file, _, condition) in UNKNOWN_FILES {
        assert_eq!(imported_with(file, manual, Some(&[condition])).unwrap(), "b MANUAL", "{file}");
        assert!(imported_with(file, manual, Some(&[])).unwrap().starts_with("a MANUAL, b MANUAL"), "{file}");
    }
    for (conditions, expected) in [
        (&["first_name=Ada", "first_name=Bob"][..], Ok("a MANUAL, b MANUAL")),
        (&["first_name=Ada", "first_name=Bob", "unsubscribed=false"], Ok("a MANUAL")),
        (&["unsubscribed=yes"], Err("has no row with the value of a --where\n  unsubscribed: \"false\" (2)")),
        (&["subscribed=true"], Err("has no single column \"subscribed\"; its columns are id, created_at")),
        (&["unsubscribed!=false"], Err("has no single column \"unsubscribed!\"")),
        (&["id>=2"], Err("has no single column \"id>\"")),
        (&["unsubscribed"], Err("needs each --where in the form COLUMN=VALUE")),
    ] {
        match (imported_with(CONTACTS, manual, Some(conditions)), expected) {
            (Err(error), Err(start)) => assert!(error.starts_with(start), "{error}"),
            (found, expected) => assert_eq!(found.as_deref().ok(), expected.ok(), "{conditions:?}"),
        }
    }
    assert!(imported_with(CONTACTS, None, Some(&[])).unwrap_err().contains("needs a reason"));
}

#[test]
fn a_chosen_soft_bounce_is_taken_only_with_all_rows_and_only_its_address_is_read() {
    let file = "email,reason,date,note\na@x.example,soft bounce,yesterday,mailbox full\n";
    let chosen = Some(vec!["reason=soft bounce".to_owned()]);
    let options = ImportOptions { reason: Some(SuppressionReason::Manual), chosen, ..Default::default() };
    assert!(<Import>::read(file.as_bytes(), &options, NOW).unwrap_err().contains("add --all-rows"));
    let options = ImportOptions { all_rows: true, ..options };
    let entry = <Import>::read(file.as_bytes(), &options, NOW).unwrap().entries.remove(0);
    assert_eq!((entry.reason, entry.created_at, entry.detail.as_str()), (SuppressionReason::Manual, NOW, ""));
}

#[test]
fn a_table_without_reasons_needs_the_option_unless_it_has_only_addresses() {
    for file in
        ["name,email\nBlock,a@x.example\n", "email,note\na@x.example,blocked\n", "email,created\na@x.example,\n"]
    {
        assert!(imported(file, None).unwrap_err().contains("may be a list of customers"), "{file}");
        assert_eq!(imported(file, Some(SuppressionReason::Complaint)).unwrap(), "a COMPLAINT", "{file}");
    }
    for file in ["a@x.example\n", "a@x.example,,\n", "Email,\na@x.example,\n"] {
        assert_eq!(imported(file, None).unwrap(), "a MANUAL", "{file}");
    }
}

#[test]
fn the_option_overrides_no_word_of_a_row() {
    let file = "email,reason\na@x.example,soft-bounced\nb@x.example,spam\n";
    assert_eq!(imported(file, Some(SuppressionReason::Bounce)).unwrap(), "b COMPLAINT");
}

#[test]
fn the_sentences_of_brevos_download_are_read() {
    let file = "Contact;Reason\na@x.example;This contact's email address generated a hard bounce\n\
                b@x.example;Contact has flagged one of your emails as junk\n\
                c@x.example;Contact has unsubscribed from your emails.\n";
    assert_eq!(imported(file, None).unwrap(), "a BOUNCE, b COMPLAINT, c UNSUBSCRIBE");
}

#[test]
fn of_a_file_that_is_not_utf8_only_a_damaged_address_is_refused() {
    let import = read(b"name,email,reason\nM\xfcller,ada@x.example,spam\nRen\xe9,ren\xe9@x.example,spam\n");
    assert_eq!(Vec::from_iter(import.entries.iter().map(|entry| entry.address.as_str())), ["ada@x.example"]);
    assert_eq!(import.row_errors, ["line 3, column 2: the address has a damaged character; save the file as UTF-8"]);
}

#[test]
fn lists_as_people_write_them_are_read() {
    let complaint = Some(SuppressionReason::Complaint);
    for (file, reason, expected) in [
        ("Ada King <a@x.example>\nb@x.example\n", None, "a MANUAL, b MANUAL"),
        ("Emails\na@x.example\n", None, "a MANUAL"),
        ("E-Mail-Adresse\na@x.example\n", None, "a MANUAL"),
        ("Bounces at Mailgun\nemail,reason\na@x.example,bounce\n", None, "a BOUNCE"),
        ("email,reason\na@x.example,\nb@x.example,bounce\n", complaint, "a COMPLAINT, b BOUNCE"),
        ("address,tags\na@x.example,\n", None, "a UNSUBSCRIBE"),
        ("email,status,reason\na@x.example,,Hard bounce\nb@x.example,,spam\n", None, "a BOUNCE, b COMPLAINT"),
        ("email,status,reason\na@x.example,,550 5.1.1 no such user\nb@x.example,,421 later\n", None, "a BOUNCE"),
        ("email,reason\na@x.example,contactFlaggedAsSpam\n", None, "a COMPLAINT"),
        ("email,reason\na@x.example,unsubscribedViaEmail\n", None, "a UNSUBSCRIBE"),
        ("email,reason\na@x.example,unsubscribedViaMA\n", None, "a UNSUBSCRIBE"),
        ("email,reason\na@x.example,unsubscribedViaApi\n", None, "a UNSUBSCRIBE"),
    ] {
        assert_eq!(imported(file, reason).as_deref(), Ok(expected), "{file}");
    }
    let error = imported("email,reason\na@x.example,\nb@x.example,bounce\n", None).unwrap_err();
    assert!(error.contains(r#"  reason: "" (1), "bounce" (1)"#), "{error}");
}

#[test]
fn a_row_that_would_suppress_nobody_unnoticed_is_invalid() {
    for (file, error) in [
        ("email\n*@bots.example\n", "line 2, column 1: the address has a *, which is not a wildcard"),
        ("email,status,reason\na@x.example,,asked us\n", "line 2, column 2: the status is empty"),
    ] {
        let import = read(file);
        assert!(import.invalid == 1 && import.row_errors[0].starts_with(error), "{import:?}");
    }
}

#[test]
fn a_chosen_row_of_an_export_keeps_its_client() {
    let file = "address,client,reason,created_at\na@x.example,shop,COMPLAINT,2026-03-14T21:30:00Z\n\
                b@x.example,,BOUNCE,2026-03-14T21:30:00Z\n";
    let all = read(file).entries;
    let chosen = |conditions: &[&str], reason| {
        let chosen = Some(conditions.iter().map(ToString::to_string).collect());
        let options = ImportOptions { reason, chosen, all_rows: conditions.is_empty(), ..Default::default() };
        <Import>::read(file.as_bytes(), &options, NOW).unwrap().entries
    };
    let manual = Some(SuppressionReason::Manual);
    assert_eq!(chosen(&["reason=COMPLAINT"], manual), all[..1]);
    assert_eq!(chosen(&["reason=COMPLAINT"], None), all[..1]);
    assert_eq!(
        Vec::from_iter(chosen(&[], manual).into_iter().map(|entry| entry.client)),
        [all[0].client.clone(), None]
    );
}

#[test]
fn a_file_that_a_spreadsheet_saved_has_the_same_entries() {
    let file = "Email,Reason,Note\nJörg@x.example,Hard bounce,5 €\n";
    let utf16 = format!("\u{feff}{}", file.replace(',', "\t")).encode_utf16().flat_map(u16::to_le_bytes).collect();
    let variants: [Vec<u8>; 6] = [
        utf16,
        format!("\u{feff}{}", file.replace('\n', "\r\n")).into(),
        format!("sep=;\n{}", file.replace(',', ";")).into(),
        format!("Bounces of March,,\n\n{}", file.replace('\n', ",,\n,,\n")).into(),
        file.replace('\n', "\r").into(),
        format!("{file}Email,Reason,Note\n").into(),
    ];
    let expected = read(file).entries;
    assert_eq!((expected[0].address.as_str(), expected[0].detail.as_str()), ("jörg@x.example", "5 €"));
    for (index, variant) in variants.iter().map(read).enumerate() {
        assert_eq!((&variant.entries, variant.invalid), (&expected, 0), "variant {index}");
    }
}

#[test]
fn local_times_are_read() {
    let times = "14.03.2026 21:30|3/14/26 9:30 PM|14/03/2026 21:30:00|2026/03/14 22:30 +01:00|14-Mar-26 21:30|\
                 March 14, 2026, 16:30 (UTC-05:00)|46095,8958333|1,7735238E+09|1,773,523,800|1773523800000|\
                 2026-03-14 21:30:00 +0000 UTC";
    for text in times.split('|') {
        assert_eq!(times::parse_time(text, || None), Ok(THEN), "{text}");
    }
    for text in ["1.7E+09", "1,7e+09", "1.7E+12"] {
        assert_eq!(times::parse_time(text, || None), Ok(datetime!(2023-11-14 22:13:20 UTC)), "{text}");
    }
    for text in
        ["yesterday", "1.2E+03", "31.02.2026", "NaN", "1e300", "é:é", "2026-03-14 25:00", "9999-12-31T23:59:59-10:00"]
    {
        assert!(times::parse_time(text, || None).is_err(), "{text}");
    }
}

#[test]
fn an_ambiguous_date_is_decided_by_another_row_or_by_the_option() {
    let file = "email,date,reason\na@x.example,01/02/2026,spam\n";
    assert!(read(file).row_errors[0].starts_with("line 2, column 2: the date may begin with the day or the month"));
    assert_eq!(
        read(format!("{file}b@x.example,01/13/2026,spam")).entries[0].created_at,
        datetime!(2026-01-02 0:00 UTC)
    );
    let options = ImportOptions { date_order: Some(DateOrder::DayFirst), ..Default::default() };
    let import = <Import>::read(file.as_bytes(), &options, NOW).unwrap();
    assert_eq!(import.entries[0].created_at, datetime!(2026-02-01 0:00 UTC));
}

#[test]
fn errors_name_line_and_column() {
    let import = read("reason,email\r\n\r\nbounce,nobody\r\nbounce,\r\nbounce,a@x.example,more\r\n");
    let expected = [
        "line 3, column 2: the address has no \"@\"",
        "line 4, column 2: the address is empty",
        "line 5, column 3: the row has more cells than the header",
    ];
    assert_eq!(import.row_errors, expected);
    for (file, cause) in [
        ("", "is empty"),
        ("PK\x03\x04", "is a workbook"),
        ("name\nAda", "has no column"),
        ("ada.gmail.com\nb@x.example", "has no column"),
        ("Name;E-Mail-Adresse\nAda;a@x.example", "has no column"),
        ("email,reason\na@x.example,\"open\nb@x.example,\n", "line 2: a quotation mark is not closed"),
    ] {
        assert!(<Import>::read(file.as_bytes(), &ImportOptions::default(), NOW).unwrap_err().contains(cause), "{file}");
    }
}

#[test]
fn an_export_has_no_formulas_and_is_read_back() {
    let entry = |(address, detail): (&str, &str)| SuppressionEntry {
        client: Some(ClientId::new("-shop")),
        provider: Some(ProviderName::new("first")),
        message_id: Some(MessageId::new_at(THEN)),
        code: "552 5.2.2".into(),
        detail: detail.into(),
        ..SuppressionEntry::new(&EmailAddress::parse(address).unwrap(), SuppressionReason::Bounce, THEN)
    };
    let entries = [("+a@x.example", "=1+1"), ("'b@x.example", "@SUM(1,2)"), ("\"c,d\"@x.example", "'=")].map(entry);
    let file = [CSV_HEADER.as_bytes(), &csv_rows(&entries)].concat();
    for row in csv::Reader::from_reader(&file[..]).records() {
        assert!(row.unwrap().iter().all(|cell| !cell.starts_with(['=', '+', '-', '@'])));
    }
    assert_eq!(read(file).entries, entries);
}

#[test]
fn addresses_that_may_be_deliverable_are_not_imported() {
    for file in [
        "email,status,reason\na@example.net,550,552 5.2.2 Mailbox full",
        "email,status,reason\na@example.net,550,550 <shop@example.com> User unknown",
        "address,code,error\na@example.net,550,550 5.7.1 blocked using a list",
        "address,code,error\na@example.net,602,Too old",
        "address,tags\na@example.net,customer",
        "email,status,reason\na@example.net,,The mailbox is full",
        "EmailAddress,SuppressionReason,Origin\na@example.net,ManualSuppression,Recipient",
    ] {
        let import = read(file);
        assert_eq!((import.found, import.skipped, import.invalid), (0, 1, 0), "{file}");
    }
}

#[test]
fn several_addresses_in_a_row_are_refused() {
    for (file, line) in [
        ("a@x.example, b@x.example, c@x.example\n", 1),
        ("a@x.example;b@x.example\n", 1),
        ("email\na@x.example,b@x.example\n", 2),
    ] {
        let options = ImportOptions { reason: Some(SuppressionReason::Manual), ..Default::default() };
        let problems = <Import>::read(file.as_bytes(), &options, NOW).unwrap().row_errors;
        assert_eq!(problems, [format!("line {line}: the row has several addresses; put each on a line of its own")]);
    }
}

#[test]
fn the_same_reply_is_classified_for_the_address_of_each_row() {
    let rows = ["a@x.example", "b@y.example", "Cy <c@y.example>", "d@x.example"];
    for (reply, expected) in
        [("Domain x.example does not exist", "a@x.example d@x.example"), ("<d@x.example> User unknown", "d@x.example")]
    {
        let rows = rows.map(|address| format!("550,550 {reply},{address}\n")).concat();
        let entries = read(format!("status,reason,email\n{rows}")).entries;
        assert_eq!(entries.iter().map(|entry| entry.address.as_str()).collect::<Vec<_>>().join(" "), expected);
    }
}

#[test]
fn a_day_of_the_week_is_not_taken_for_the_month() {
    let dates = "mar. 13 oct. 2026|mardi 13 octobre 2026|martes, 13 de octubre de 2026|mar 13 ott 2026|\
                 terça-feira, 13 de outubro de 2026|Di., 13. Okt. 2026|Tuesday, October 13th, 2026";
    for text in dates.split('|') {
        assert_eq!(times::parse_time(text, || None), Ok(datetime!(2026-10-13 0:00 UTC)), "{text}");
    }
    assert_eq!(times::parse_time("mar. 15 déc. 2026", || None), Ok(datetime!(2026-12-15 0:00 UTC)));
    assert_eq!(times::parse_time("mar. 10 mars 2026", || None), Ok(datetime!(2026-03-10 0:00 UTC)));
    for text in ["mar. 13 paź 2026", "13. marraskuuta 2026", "13 oct. 2026 mar.", "mar. 13 10 2026", "13 jui 2026"] {
        assert!(times::parse_time(text, || None).is_err(), "{text}");
    }
}

#[test]
fn replies_are_the_same_if_only_their_address_and_ids_differ() {
    let pattern = |address: &str, rest: &str| replies::pattern(&format!("550 <{address}>: {rest}"), address);
    let gone = pattern("a@x.example", "unknown d9443c01a7336-2a1b3si123.45 - gsmtp");
    assert_eq!(gone, pattern("b@y.example", "unknown 5b1f17b1804b1-43a7f9si77.102 - gsmtp"));
    for (one, other) in [("(S2017062302).", "(S2017062303)."), ("5.1.1-2a1b3-unknown", "5.1.1-2a1b3-blocked")] {
        assert_ne!(pattern("a@x.example", one), pattern("a@x.example", other));
    }
}

/// Generates a text of up to `max` pieces. Most pieces have a special meaning in CSV, in a date or in a spreadsheet;
/// the others are random characters.
fn text(max: usize) -> impl Strategy<Value = String> {
    let pieces =
        ", ; | \t \n \r \" ' = + - @ ＝ email ;;;;;;;;;email; sep= bounce mar. 13 2026 : . / pm 1e9 5.1.1 a@x.example";
    let piece = select(pieces.split(' ').chain([" "]).collect::<Vec<_>>()).prop_map(str::to_owned);
    vec(prop_oneof![6 => piece, 1 => any::<char>().prop_map(String::from)], 0..max).prop_map(|pieces| pieces.concat())
}

#[test]
#[ignore = "slow"]
fn any_generated_file_is_read_or_refused() {
    let edits =
        vec((any::<usize>(), 0..12_usize, prop_oneof![text(5).prop_map(Vec::from), vec(any::<u8>(), 0..3)]), 0..5);
    generated::check(1_000, (select(EXPORTS.to_vec()), edits), |((file, ..), edits)| {
        let mut file = file.as_bytes().to_vec();
        for (offset, removed, inserted) in edits {
            let start = offset % (file.len() + 1);
            file.splice(start..(start + removed).min(file.len()), inserted);
        }
        let named = named_entries(&file);
        let Ok(import) = <Import>::read(&file, &ImportOptions::default(), NOW) else { return Ok(()) };
        prop_assert_eq!(import.row_errors.is_empty(), import.invalid == 0);
        for entry in &import.entries {
            let is_named = |named: &Vec<NamedEntry>| named.iter().any(|each| each.address == entry.address);
            prop_assert!(named.as_ref().map_or(true, is_named));
            prop_assert!(
                [&entry.address, &entry.code, &entry.detail].iter().all(|text| !text.contains(char::is_control))
            );
        }
        Ok(())
    });
}

fn entries() -> impl Strategy<Value = Vec<SuppressionEntry>> {
    let line = || text(10).prop_map(|text| postrider_email::delivery::one_line(&text, 100).trim().to_owned());
    let address = text(4).prop_map(|local| {
        let forms = [format!("{local}@x.example"), format!("\"{local}\"@x.example"), "a@x.example".to_owned()];
        forms
            .iter()
            .filter(|form| !form.contains(['*', '\u{fffd}']))
            .find_map(|form| EmailAddress::parse(form).ok())
            .unwrap()
    });
    let client = option::of(select(vec!["shop", "-shop", "email"]));
    let parts =
        (address, client, select(SuppressionReason::ALL.to_vec()), 0..4_000_000_000_i64, line(), line(), line());
    let entry = parts.prop_map(|(address, client, reason, seconds, provider, code, detail)| SuppressionEntry {
        client: client.map(ClientId::new),
        provider: (!provider.is_empty()).then(|| ProviderName::new(&provider)),
        code,
        detail,
        ..SuppressionEntry::new(&address, reason, OffsetDateTime::from_unix_timestamp(seconds).unwrap())
    });
    vec(entry, 0..4)
}

/// Whether a cell begins with a formula if the file is split at any separator, with or without regard to quoting.
fn has_formula(file: &[u8]) -> bool {
    let is_formula = |cell: &str| cell.trim_start_matches(['"', ' ']).starts_with(['=', '+', '-', '@', '＝']);
    b",;\t| ".iter().any(|&separator| {
        let mut reader = csv::ReaderBuilder::new().delimiter(separator).flexible(true).from_reader(file);
        reader.records().any(|row| row.unwrap().iter().any(is_formula))
            || str::from_utf8(file).unwrap().split([char::from(separator), '\n']).any(is_formula)
    })
}

#[test]
fn no_separator_turns_a_reply_into_a_formula() {
    let address = EmailAddress::parse("a@x.example").unwrap();
    for detail in ["550 5.1.1 No such user;=1+1;x", "a,\"=1+1\"", "a| +1", "a;'=1", ";;;;;;;;;;email;"] {
        let entry = SuppressionEntry::new(&address, SuppressionReason::Bounce, THEN);
        let entries = [SuppressionEntry { detail: detail.into(), ..entry }];
        let file = [CSV_HEADER.as_bytes(), &csv_rows(&entries)].concat();
        assert!(!has_formula(&file), "{detail}");
        assert_eq!(read(file).entries, entries, "{detail}");
    }
}

#[test]
#[ignore = "slow"]
fn any_generated_export_has_no_formula_and_is_read_back() {
    generated::check(500, entries(), |entries| {
        let file = [CSV_HEADER.as_bytes(), &csv_rows(&entries)].concat();
        let text = String::from_utf8_lossy(&file);
        prop_assert!(!has_formula(&file), "{text}");
        prop_assert_eq!(read(&file).entries, entries, "{}", text);
        Ok(())
    });
}
