//! The rule of which module may use which, and the tests that hold the code to it.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    path::{Path, PathBuf},
};

/// Each module, and the modules that it may use, which all stand below it. An indented line continues its row. A
/// submodule with a row of its own does not count as part of its parent.
const IMPORTS: &str = "
cli: devtools::bench app devtools::sandbox server::sql_intake server::web server::contract server::clients
    operations::suppression_csv provider provider::health monitoring::problem monitoring::wording email::eml
    email::policy email::delivery email::message
devtools::bench: app devtools::sandbox server::sql_intake store provider provider::health email::delivery
    email::message
devtools::sandbox: server::console server::contract operations::operator operations::status intake store
    provider::health net monitoring::wording email::eml email::policy email::delivery email::message
app: server::api server::submission server::sql_intake server::event_receiver server::web server::console
    server::clients operations::alerts operations::operator operations::status operations::notice
    operations::webhooks operations::checks intake dispatch::dispatcher dispatch::chain store store::content_store
    provider provider::health net net::outbound monitoring::problem monitoring::readiness email::policy
    email::delivery email::message
server::api: server::event_receiver server::web server::refusal server::contract server::clients
    operations::operator operations::status operations::suppression_csv intake store provider provider::health net
    monitoring::problem monitoring::readiness email::policy email::delivery email::message
server::submission: server::refusal server::clients intake net email::policy email::message
server::sql_intake: server::contract intake store monitoring::problem email::message
server::event_receiver: store provider net email::delivery
server::web: server::console operations::operator net monitoring::problem monitoring::readiness
server::console: server::clients operations::operator operations::status store provider::health net
    monitoring::problem monitoring::readiness monitoring::wording email::policy email::delivery email::message
server::refusal: server::clients operations::operator intake net email::policy email::message
server::contract: operations::status intake store provider::health monitoring::problem email::eml email::policy
    email::delivery email::message
server::clients:
operations::alerts: operations::operator operations::notice store monitoring::problem monitoring::readiness
    email::message
operations::operator: operations::status operations::notice operations::checks operations::suppression_csv intake
    store provider provider::health net monitoring::problem monitoring::readiness monitoring::wording email::eml
    email::policy email::delivery email::message
operations::status: intake store provider::health monitoring::wording email::delivery email::message
operations::notice: operations::webhooks operations::checks dispatch::chain store provider provider::health
    monitoring::problem email::delivery email::message
operations::webhooks: store net::outbound email::delivery email::message
operations::checks: dispatch::chain store provider provider::health email::policy email::delivery email::message
operations::suppression_csv: provider email::delivery email::message
intake: dispatch::dispatcher dispatch::chain store monitoring::problem email::eml email::policy email::delivery
    email::message
dispatch::dispatcher: dispatch::chain store provider provider::health monitoring::problem email::policy
    email::delivery email::message
dispatch::chain: provider provider::health monitoring::problem email::eml email::delivery email::message
store: store::content_store provider::health monitoring::problem email::delivery email::message
store::content_store: net::credentials net::outbound monitoring::problem email::delivery email::message
provider: net::credentials net::outbound email::eml email::policy email::delivery email::message
provider::health: email::delivery email::message
net: monitoring::problem
net::credentials: net::outbound email::delivery email::message
net::outbound: email::delivery email::message
monitoring::problem: monitoring::wording email::delivery email::message
monitoring::readiness:
monitoring::wording: email::delivery
monitoring::telemetry: email::delivery email::message
email::eml: email::policy email::message
email::policy: email::message
email::delivery: email::message
email::message:
config:
primitives:
";

/// Each module of the table, and what it may use.
type Map = BTreeMap<String, BTreeSet<String>>;

/// `generated` exists only in unit tests.
const ALLOWED_EVERYWHERE: [&str; 4] = ["config", "monitoring::telemetry", "primitives", "generated"];

#[test]
fn every_module_uses_only_what_the_map_allows() {
    let map = read_map();
    let mut violations = Vec::new();
    for file in rust_files(Path::new("src")) {
        let path = module_path(&file);
        let module = owner(&path, &map);
        // The other files only declare modules.
        let Some(allowed) = map.get(&module) else { continue };
        for used in used_modules(&read_code(&file), &path, &map) {
            let fine = used == module || allowed.contains(&used) || ALLOWED_EVERYWHERE.contains(&used.as_str());
            if !fine && !is_generated_contract(&module, &used) {
                violations.push(format!("{} uses {used}", file.display()));
            }
        }
    }
    assert!(violations.is_empty(), "not allowed by IMPORTS:\n{}", violations.join("\n"));
}

#[test]
fn every_module_uses_only_modules_below_it_in_the_map() {
    let rows = read_rows();
    for (index, (module, allowed)) in rows.iter().enumerate() {
        let below = &rows[index + 1..];
        let earlier = allowed.iter().find(|used| below.iter().all(|(name, _)| name != *used));
        assert_eq!(earlier, None, "{module} may use a module that stands above it");
    }
}

#[test]
fn every_module_is_in_the_map() {
    let map = read_map();
    let mut declared = BTreeSet::new();
    for module in declared_modules(&read_code(Path::new("src/lib.rs"))) {
        let is_group = !map.contains_key(&module);
        if is_group {
            let code = read_code(&Path::new("src").join(&module).join("mod.rs"));
            let children = declared_modules(&code);
            assert_eq!(children.len(), code.trim().lines().count(), "{module} has code, but no row");
            declared.extend(children.iter().map(|child| format!("{module}::{child}")));
        } else {
            declared.insert(module);
        }
    }
    // A module with a row may have submodules with rows.
    let files = rust_files(Path::new("src"));
    declared.extend(files.iter().map(|file| module_path(file)).filter(|module| map.contains_key(module)));
    assert_eq!(declared, map.into_keys().collect());
}

#[test]
fn types_of_dependencies_stay_in_their_modules() {
    let homes: [(&str, &[&str]); 6] = [
        ("sqlx", &["store", "server::sql_intake", "devtools::bench"]),
        (
            "reqwest",
            &[
                "net::outbound",
                "net::credentials",
                "operations::webhooks",
                "monitoring::telemetry",
                "devtools::sandbox",
                "cli",
            ],
        ),
        ("lettre", &["provider", "email::message"]),
        ("tonic", &["server::api", "cli", "devtools::bench", "monitoring::telemetry", "lib"]),
        ("prost", &["server::contract", "server::api", "cli", "devtools::bench", "store"]),
        ("crate::proto::v1", &["server::contract", "server::api", "cli", "devtools::bench"]),
    ];
    let map = read_map();
    let mut violations = Vec::new();
    for file in rust_files(Path::new("src")) {
        let module = owner(&module_path(&file), &map);
        let paths = paths(&read_code(&file));
        for (foreign, allowed) in homes {
            let below = format!("{foreign}::");
            let is_used = paths.iter().any(|path| path == foreign || path.starts_with(&below));
            if is_used && !allowed.contains(&module.as_str()) {
                violations.push(format!("{} uses {foreign}", file.display()));
            }
        }
    }
    assert!(violations.is_empty(), "used outside their modules:\n{}", violations.join("\n"));
}

#[test]
fn uses_are_found_in_every_form() {
    let source = "\
//! use crate::comment;
#[cfg(test)]
mod example;

use crate::{
    chain::{self, Chain},
    outbox as store,
};
use tonic::{Code, Status as Answer};

fn f() -> Option<crate::health::Board> {
    sqlx::query!(\"select 1\") // crate::behind_a_line is read, too much rather than too little
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use crate::sandbox;
}

use crate::policy;
";
    let code = without_comments_and_tests(source);
    let modules = ["behind_a_line", "chain", "health", "outbox", "policy"].map(str::to_owned);
    assert_eq!(used_modules(&code, "chain", &Map::new()), BTreeSet::from(modules));
    for path in ["crate::chain::self", "crate::chain::Chain", "tonic::Code", "tonic::Status", "sqlx::query"] {
        assert!(paths(&code).contains(path), "{path}");
    }
}

#[test]
fn uses_within_a_group_are_found() {
    let map = read_map();
    for (module, code, used) in [
        ("store", "use crate::email::{policy::Policy};", "email::policy"),
        ("dispatch::chain", "use super::dispatcher::Dispatcher;", "dispatch::dispatcher"),
        ("store::outbox", "use super::content_store::Key;", "store::content_store"),
        ("store", "use self::content_store::Key;", "store::content_store"),
        ("store", "content_store::open()", "store::content_store"),
        ("intake", "use crate::store; store::content_store::open()", "store::content_store"),
    ] {
        assert!(used_modules(code, module, &map).contains(used), "{code}");
    }
}

fn read_map() -> Map {
    read_rows().into_iter().collect()
}

/// The rows of the table: a module, and what it may use.
fn read_rows() -> Vec<(String, BTreeSet<String>)> {
    let row = |line: &str| {
        let mut words = line.split_whitespace();
        let module = words.next().and_then(|word| word.strip_suffix(':')).expect("a row begins with its module");
        (module.to_owned(), words.map(str::to_owned).collect())
    };
    let rows: Vec<_> = IMPORTS.trim().replace("\n    ", " ").lines().map(row).collect();
    assert!(rows.len() > 10, "the table was not found");
    rows
}

fn declared_modules(code: &str) -> Vec<String> {
    let names = code.lines().filter_map(|line| line.split_once("mod ")?.1.strip_suffix(';'));
    names.map(str::to_owned).collect()
}

/// The module of a source file: `src/net/tls.rs` gives `net::tls`.
fn module_path(file: &Path) -> String {
    let path = file.strip_prefix("src").expect("the file is in src").with_extension("");
    let names: Vec<_> = path.iter().map(|name| name.to_string_lossy()).filter(|name| name != "mod").collect();
    names.join("::")
}

/// The module to which a path belongs: its first two names if they have a row, else its first name.
fn owner(path: &str, map: &Map) -> String {
    let names: Vec<&str> = path.split("::").take(2).collect();
    let submodule = names.join("::");
    if map.contains_key(&submodule) { submodule } else { names[0].to_owned() }
}

fn rust_files(root: &Path) -> Vec<PathBuf> {
    if root.is_file() {
        return vec![root.to_owned()];
    }
    let entries = fs::read_dir(root).expect("a module's folder can be read");
    let paths = entries.map(|entry| entry.expect("an entry can be read").path());
    paths.flat_map(|path| if path.is_dir() { rust_files(&path) } else { vec![path] }).collect()
}

fn read_code(file: &Path) -> String {
    without_comments_and_tests(&fs::read_to_string(file).expect("a source file can be read"))
}

/// The code without comment lines and without inline test modules. Tests in files of their own are checked like all
/// other files.
fn without_comments_and_tests(source: &str) -> String {
    let mut code = Vec::new();
    let mut lines = source.lines().filter(|line| !line.trim_start().starts_with("//"));
    while let Some(line) = lines.next() {
        if line != "#[cfg(test)]" {
            code.push(line);
            continue;
        }
        let item = lines.by_ref().find(|line| !line.starts_with("#[")).expect("an attribute has an item");
        if item.ends_with('{') {
            // Formatted code ends an item at the indentation of its beginning.
            lines.by_ref().find(|line| *line == "}").expect("an item ends");
        }
    }
    code.join("\n")
}

/// The modules that the code of a module names.
fn used_modules(code: &str, module: &str, map: &Map) -> BTreeSet<String> {
    let paths = paths(code);
    let mut absolute: BTreeSet<String> = paths.iter().map(|path| absolute_path(path, module)).collect();
    // A submodule can also be named through its imported parent.
    let has_imported_parent = |path: &&String| path.split("::").next().is_some_and(|name| absolute.contains(name));
    let through_parent: Vec<String> = paths.iter().filter(has_imported_parent).cloned().collect();
    absolute.extend(through_parent);
    absolute.iter().map(|path| owner(path, map)).collect()
}

/// A path in the code of a module, as seen from the root of the crate.
fn absolute_path(path: &str, module: &str) -> String {
    let mut names: Vec<&str> = module.split("::").collect();
    for name in path.split("::") {
        match name {
            "crate" => names.clear(),
            "super" => {
                names.pop();
            }
            "self" => {}
            _ => names.push(name),
        }
    }
    names.join("::")
}

/// Every path of more than one name, with groups expanded: `a::{b, c::d}` gives `a::b` and `a::c::d`.
fn paths(code: &str) -> BTreeSet<String> {
    let mut paths = BTreeSet::new();
    let mut rest = code;
    while let Some(start) = rest.find(is_of_name) {
        rest = read_path("", &rest[start..], &mut paths);
    }
    paths
}

/// Reads a path at the beginning of the text, and returns the rest.
fn read_path<'a>(above: &str, text: &'a str, paths: &mut BTreeSet<String>) -> &'a str {
    let (name, rest) = text.split_at(text.find(|c| !is_of_name(c)).unwrap_or(text.len()));
    let path = if above.is_empty() { name.to_owned() } else { format!("{above}::{name}") };
    match rest.strip_prefix("::") {
        Some(group) if group.starts_with('{') => read_group(&path, &group[1..], paths),
        Some(below) if below.starts_with(is_of_name) => read_path(&path, below, paths),
        _ => {
            if path.contains("::") {
                paths.insert(path);
            }
            rest
        }
    }
}

/// Reads the members of a group up to its closing brace, and returns the rest.
fn read_group<'a>(above: &str, mut text: &'a str, paths: &mut BTreeSet<String>) -> &'a str {
    loop {
        text = text.trim_start();
        if text.starts_with(is_of_name) {
            text = read_path(above, text, paths);
        }
        // An alias (`as …`) is skipped.
        let end = text.find([',', '}']).expect("a group ends");
        let is_last = text[end..].starts_with('}');
        text = &text[end + 1..];
        if is_last {
            return text;
        }
    }
}

fn is_of_name(c: char) -> bool {
    c.is_alphanumeric() || c == '_'
}

/// Whether the module may use the generated protobuf code.
fn is_generated_contract(module: &str, used: &str) -> bool {
    used == "proto" && ["server::contract", "server::api", "cli", "store", "devtools::bench"].contains(&module)
}
