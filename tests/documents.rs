//! Checks README.md and the pages of `docs` and `deploy` against the program and the examples.
//!
//! Commands and variables are checked in `deploy`, metrics in `monitoring::catalogue`, and the reference of the settings
//! in the unit tests of `config`. The reasons of errors are in the proto file, which the unit tests of `server` check.

use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
};

use postrider_email::delivery::{OutcomeClass, Status};
use postrider_monitoring::problem::ProblemCode;
use postrider_test_support::{
    documents::{anchors, blocks, blocks_of_all, files, links, pages, read},
    postgres::Database,
    secrets::Secrets,
};

/// The required settings, for blocks that show only a part.
const MINIMAL_SETTINGS: &str = r#"
[database]
url = "postgres://postrider@localhost/postrider"

[providers.some]
kind = "smtp"
host = "smtp.example.com"

[chains]
default = ["some"]
"#;

/// The first cell of each row in a page's tables, and the second.
fn rows(page: &str) -> Vec<(String, String)> {
    let cells = |line: &str| {
        let mut cells = line.strip_prefix("| ")?.split(" | ").map(str::to_owned);
        Some((cells.next()?, cells.next()?))
    };
    read(page).lines().filter_map(cells).collect()
}

#[test]
fn every_status_and_outcome_class_is_documented() {
    let statuses = Status::ALL.map(|status| ("docs/reference.md", status.as_str()));
    let classes = OutcomeClass::ALL.map(|class| ("docs/failover.md", class.as_str()));
    for (page, word) in statuses.into_iter().chain(classes) {
        let cell = format!("`{word}`");
        assert!(rows(page).iter().any(|(first, _)| *first == cell), "{page} has no row for {word}");
    }
}

#[test]
fn the_runbook_has_exactly_the_codes_of_the_problems() {
    let runbook = read("deploy/runbook.md");
    let headings = runbook.lines().filter_map(|line| line.strip_prefix("## "));
    // The other headings are the names of alerting rules.
    let documented: BTreeSet<&str> = headings.filter(|heading| !heading.starts_with("Postrider")).collect();
    assert_eq!(documented, BTreeSet::from(ProblemCode::ALL.map(ProblemCode::as_str)));
}

#[test]
fn every_link_has_a_target() {
    let leads = |page: &Path, target: &str| {
        let (file, anchor) = target.split_once('#').map_or((target, None), |(file, anchor)| (file, Some(anchor)));
        let file = if file.is_empty() { page.to_owned() } else { page.with_file_name("").join(file) };
        file.exists() && anchor.is_none_or(|anchor| anchors(&file).contains(anchor))
    };
    let is_here = |target: &String| !target.contains("://");
    let missing: Vec<(PathBuf, String)> = pages()
        .into_iter()
        .flat_map(|page| links(&page).into_iter().filter(is_here).map(move |target| (page.clone(), target)))
        .filter(|(page, target)| !leads(page, target))
        .collect();
    assert_eq!(missing, []);
}

#[test]
fn every_page_that_the_program_or_a_deployment_file_names_exists() {
    let is_in_name = |c: char| c.is_ascii_alphanumeric() || c == '-' || c == '_';
    let mut checked = 0;
    for file in ["src", "proto", "deploy"].into_iter().flat_map(|folder| files(Path::new(folder))) {
        let bytes = std::fs::read(&file).expect("the file can be read");
        for mention in String::from_utf8_lossy(&bytes).split("docs/").skip(1) {
            let Some((name, rest)) = mention.split_once(".md").filter(|(name, _)| name.chars().all(is_in_name)) else {
                continue;
            };
            let page = PathBuf::from(format!("docs/{name}.md"));
            assert!(page.exists(), "{} names {name}.md", file.display());
            if let Some(rest) = rest.strip_prefix('#') {
                let anchor: String = rest.chars().take_while(|c| is_in_name(*c)).collect();
                assert!(anchors(&page).contains(&anchor), "{} names {name}.md#{anchor}", file.display());
            }
            checked += 1;
        }
    }
    assert!(checked > 30, "{checked}");
}

#[test]
fn the_readme_links_to_every_page() {
    let mut linked = links(Path::new("README.md"));
    // The README reaches the page of each provider through their comparison.
    let of_providers = links(Path::new("docs/providers.md")).into_iter().filter(|link| link.starts_with("providers/"));
    linked.extend(of_providers.map(|link| format!("docs/{link}")));
    for page in pages().iter().filter(|page| page.starts_with("docs")) {
        assert!(linked.contains(&page.display().to_string()), "README.md does not name {}", page.display());
    }
}

/// A provider's page shows its table `events` in a later step. That block needs the page's first one, and the port.
fn with_earlier_steps(page: &Path, block: String) -> String {
    let is_events_table = block.lines().next().is_some_and(|line| line.ends_with(".events]"));
    if !page.starts_with("docs/providers") || !is_events_table {
        return block;
    }
    let provider = blocks(&page.display().to_string(), "toml").remove(0);
    format!("[events]\nlisten = \"0.0.0.0:8080\"\n{provider}\n{block}")
}

#[test]
fn documented_settings_are_valid() {
    let secrets = Secrets::new();
    for (page, block) in blocks_of_all("toml") {
        let block = with_earlier_steps(&page, block);
        let is_whole = block.contains("[database]");
        let text = if is_whole { block } else { format!("{MINIMAL_SETTINGS}\n{block}") };
        for secret in text.split("/run/secrets/").skip(1).filter_map(|rest| rest.split('"').next()) {
            let is_url = secret == "chat-url";
            secrets
                .add(secret, if is_url { "http://127.0.0.1/hook" } else { "whsec_AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA" });
        }
        let settings = secrets.load(&text, &[]);
        let mut warnings = settings.warnings();
        // Some blocks show a provider without its chain.
        warnings.retain(|warning| is_whole || !warning.contains("is in no chain"));
        assert_eq!(warnings, Vec::<String>::new(), "{}: {text}", page.display());
        assert_eq!(settings.chains["default"].providers().next().is_some_and(|first| first == "some"), !is_whole);
    }
}

#[tokio::test]
async fn documented_queries_run() {
    let database = Database::new().await;
    let blocks = blocks_of_all("sql").into_iter().map(|(_, block)| block);
    let queries: Vec<String> = blocks.filter(|block| block.contains("postrider.outbox")).collect();
    assert!(queries.len() > 1, "{queries:?}");
    for block in queries {
        database.execute(&block).await;
    }
}

#[test]
fn every_column_of_the_view_is_described() {
    let page = read("docs/reference.md");
    for line in read("tests/released/v24/lists/view.txt").lines() {
        let (column, _) = line.split_once(' ').expect("a column and its type");
        assert!(page.contains(&format!("`{column}`")), "{column}");
    }
}

#[tokio::test]
async fn every_table_every_function_and_every_column_of_the_core_tables_is_described() {
    let database = Database::new().await;
    let query = "
        select relname::text, obj_description(oid, 'pg_class') is not null
        from pg_class
        where relnamespace = current_schema()::regnamespace
            and relkind in ('r', 'p', 'v')
            and not relispartition
            and relname <> '_sqlx_migrations'
        union all
        select proname::text, obj_description(oid, 'pg_proc') is not null
        from pg_proc
        where pronamespace = current_schema()::regnamespace
        union all
        select format('%s.%s', attrelid::regclass, attname), col_description(attrelid, attnum) is not null
        from pg_attribute
        where attrelid in ('message'::regclass, 'pending'::regclass, 'event'::regclass)
            and attnum > 0
            and not attisdropped";
    let objects: Vec<(String, bool)> = sqlx::query_as(query).fetch_all(&database.sql).await.unwrap();
    assert!(objects.iter().any(|(name, _)| name == "outbox"), "{objects:?}");
    let missing: Vec<_> = objects.iter().filter(|(_, is_described)| !is_described).map(|(name, _)| name).collect();
    assert!(missing.is_empty(), "no migration has a `comment on` for {missing:?}");
}

#[test]
fn every_snippet_is_part_of_an_example() {
    let sources: Vec<Vec<String>> =
        files(Path::new("deploy/examples/python")).iter().map(|file| code(&read(file))).collect();
    for (page, block) in blocks_of_all("python") {
        let snippet = code(&block);
        let found = sources.iter().any(|source| source.windows(snippet.len()).any(|part| part == snippet));
        assert!(found, "{}: no example has this:\n{block}", page.display());
    }
}

/// The lines of code, without their indentation.
fn code(text: &str) -> Vec<String> {
    let lines = text.lines().map(str::trim);
    lines.filter(|line| !line.is_empty() && !line.starts_with("///")).map(str::to_owned).collect()
}
