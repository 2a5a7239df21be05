use secrecy::SecretString;

use super::*;

/// The error of a mapping, or its warnings, one in each line.
fn findings(source: &str) -> String {
    let url = Url::parse("http://127.0.0.1:1/").unwrap();
    let mapping = Mapping::compile(Some(&SecretString::from(source.to_owned())), None);
    match mapping.and_then(|mapping| try_mapping(&mapping, &url)) {
        Ok(warnings) => warnings.join("\n"),
        Err(error) => error.to_string(),
    }
}

#[test]
fn an_error_names_the_line_of_a_mistake() {
    for (mapping, expected) in [
        ("\ndef request: {body: .}\ndef check: 1;", "line 4: expected ;, found `def`"),
        ("def request: {body: (.\n};", "line 3: expected closing parenthesis"),
        ("def request: {body: .\n\n", "line 2: `{` is not closed"),
        ("def request:\n {body: nothing};", "line 3: there is no function `nothing`"),
        ("def request: {body: $key};", "line 2: there is no variable `$key`"),
        ("{body: .}", "line 2: expected `def`"),
        ("import \"a\" as a;", "line 2: expected `def`"),
        ("def request: env;", "line 2: `env` is not allowed"),
        ("def request: $ENV;", "line 2: `$ENV` is not allowed"),
        ("def request: debug;", "`debug` is not allowed"),
        ("def request: stderr;", "`stderr` is not allowed"),
        ("def request: halt_error;", "`halt_error` is not allowed"),
        ("def request: input;", "there is no function `input`"),
        (
            "\ndef request: {body: .to.address};",
            "for a sample email, the mapping's `request` (line 3) failed: cannot index",
        ),
        ("def request: {body: {to: .To}};", "leaves out recipient 1 of 1"),
        ("def check: {path: \"//other.example\"};", "the mapping's `check` (line 2) must give a path on the host"),
    ] {
        let found = findings(&format!("def response: .body;\n{mapping}"));
        assert!(found.starts_with("mapping: ") && found.contains(expected), "{mapping}: {found}");
    }
}

#[test]
fn a_warning_names_what_a_request_shows_or_loses() {
    for (body, expected) in [
        (".to += .cc + .bcc | del(.cc, .bcc)", "may see the blind copies"),
        (".cc += .bcc | del(.bcc)", "may see the blind copies"),
        ("del(.reply_to)", "lacks its `reply_to`"),
        ("del(.headers)", "lacks its `headers`"),
        ("del(.attachments[].content_id)", "lacks its `content_id`"),
        (".attachments |= map(select(.content_id | not))", "an inline image would skip"),
        (".key = $token", "uses $token, which is null"),
    ] {
        let found = findings(&format!("def request: {{body: ({body})}}; def response: .body;"));
        assert!(found.contains(expected) && found.lines().count() == 1, "{body}: {found}");
    }
}

#[test]
fn a_range_counts_against_the_limit_of_steps() {
    for range in ["range(1000000)", "range(1; 1000000)", "limit(1000000; range(0; 1; 0))"] {
        let found = findings(&format!("def check: {{body: ([{range}] | length)}};"));
        assert!(found.contains("it does not end"), "{range}: {found}");
    }
}

#[test]
fn the_replaced_functions_of_jaq_keep_their_results() {
    for (expression, expected) in [
        (r#""aXbx" | gsub("x"; "-"; "i"), sub("(?<l>[a-z])"; "<\(.l)>"), gsub("z"; "")"#, r#""a-b-","<a>Xbx","aXbx""#),
        (r#""ax" | sub("x"; "1", "2"), sub("x"; empty), ("" | gsub("a"; "b"))"#, r#""a1","a2","""#),
        (r#""aéa" | gsub(""; "-"), sub("a"; ""), gsub("z"; error), gsub("a"; null)"#, r#""-a-é-a-","éa","aéa","é""#),
        ("range(2), range(5; 0; -2), first(range(7; infinite))", "0,1,5,3,1,7"),
        ("{a: false, b: null}, {} | with_entries(.)", r#"{"a":false,"b":null},{}"#),
    ] {
        let found = findings(&format!("def check: error([{expression}] | tojson);"));
        assert!(found.ends_with(&format!("failed: [{expected}]")), "{expression}: {found}");
    }
}
