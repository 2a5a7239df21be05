//! Reads what documents show to be copied: fenced blocks, and commands of the program.

use std::{
    collections::BTreeSet,
    fs, iter,
    path::{Path, PathBuf},
    sync::LazyLock,
};

use clap::{CommandFactory as _, error::ErrorKind};
use postrider_cli::Cli;

/// The text of a file of the repository.
pub fn read(file: impl AsRef<Path>) -> String {
    let file = file.as_ref();
    fs::read_to_string(file).unwrap_or_else(|error| panic!("{}: {error}", file.display()))
}

/// Every file in a folder and in those below it, except pictures and what the build of an example leaves.
pub fn files(folder: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(folder).unwrap_or_else(|error| panic!("{}: {error}", folder.display()));
    let paths = entries.map(|entry| entry.expect("an entry can be read").path());
    let gitignore = fs::read_to_string(folder.join(".gitignore")).unwrap_or_default();
    let ignored: Vec<&str> = gitignore.lines().map(|line| line.trim_matches('/')).chain(["target"]).collect();
    let paths = paths.filter(|path| !ignored.iter().any(|name| path.file_name() == Some(name.as_ref())));
    let paths = paths.filter(|path| path.extension().is_none_or(|extension| extension != "png"));
    paths.flat_map(|path| if path.is_dir() { files(&path) } else { vec![path] }).collect()
}

/// Every page for people who use or run the program.
pub fn pages() -> Vec<PathBuf> {
    let files = ["deploy", "docs"].into_iter().flat_map(|folder| files(Path::new(folder)));
    let pages = files.filter(|file| file.extension().is_some_and(|extension| extension == "md"));
    pages.chain(["README.md".into()]).collect()
}

/// Where the links of a page lead, as they are written.
pub fn links(page: &Path) -> Vec<String> {
    let (text, _) = taken_apart(&read(page));
    text.split("](").skip(1).filter_map(|rest| rest.split(')').next()).map(str::to_owned).collect()
}

/// What a link can name after `#` in a page: its headings, as GitHub writes them.
pub fn anchors(page: &Path) -> BTreeSet<String> {
    let (text, _) = taken_apart(&read(page));
    let headings = text.lines().filter(|line| line.starts_with('#')).map(|line| line.trim_start_matches('#').trim());
    let is_kept = |c: &char| c.is_alphanumeric() || [' ', '-', '_'].contains(c);
    headings
        .map(|heading| heading.to_lowercase().chars().filter(is_kept).collect::<String>().replace(' ', "-"))
        .collect()
}

/// A document without its fenced blocks, and the blocks, each with its language and its lines.
fn taken_apart(document: &str) -> (String, Vec<(String, String)>) {
    let (mut text, mut blocks) = (Vec::new(), Vec::new());
    let mut lines = document.lines();
    while let Some(line) = lines.next() {
        // In a list a block is indented.
        match line.trim_start().strip_prefix("```") {
            Some(language) => {
                let inside: Vec<&str> = lines.by_ref().take_while(|line| line.trim_start() != "```").collect();
                blocks.push((language.to_owned(), inside.join("\n")));
            }
            None => text.push(line),
        }
    }
    (text.join("\n"), blocks)
}

/// The blocks of that language in a document. There is one at least.
pub fn blocks(file: &str, language: &str) -> Vec<String> {
    let blocks = blocks_of(Path::new(file), language);
    assert!(!blocks.is_empty(), "{file} has no block of {language}");
    blocks
}

/// The blocks of that language in all pages, each with its page. There is one at least.
pub fn blocks_of_all(language: &str) -> Vec<(PathBuf, String)> {
    let pages = pages().into_iter();
    let blocks: Vec<(PathBuf, String)> =
        pages.flat_map(|page| blocks_of(&page, language).into_iter().map(move |block| (page.clone(), block))).collect();
    assert!(!blocks.is_empty(), "no page has a block of {language}");
    blocks
}

/// All blocks of a document in their order, each after its language.
pub fn all_blocks(file: &str) -> Vec<(String, String)> {
    taken_apart(&read(file)).1
}

/// All blocks under a heading of the second level, each after its language.
pub fn section_blocks(file: &str, heading: &str) -> Vec<(String, String)> {
    let document = read(file);
    let section = document.split("\n## ").find(|section| section.lines().next() == Some(heading));
    taken_apart(section.unwrap_or_else(|| panic!("{file} has no section {heading}"))).1
}

/// The blocks of that language under a heading of the second level. There is one at least.
pub fn blocks_under(file: &str, heading: &str, language: &str) -> Vec<String> {
    let all = section_blocks(file, heading).into_iter();
    let blocks: Vec<String> = all.filter(|(found, _)| found == language).map(|(_, text)| text).collect();
    assert!(!blocks.is_empty(), "{file} has no block of {language} under {heading}");
    blocks
}

fn blocks_of(file: &Path, language: &str) -> Vec<String> {
    let (_, blocks) = taken_apart(&read(file));
    blocks.into_iter().filter(|(found, _)| found == language).map(|(_, text)| text).collect()
}

/// The arguments of every command of the program that a file shows, with values for its placeholders.
pub fn commands(file: &Path) -> Vec<String> {
    let text = read(file).replace("\\\n#", " ").replace("\\\n", " ");
    let lines: Vec<String> = if file.extension().is_some_and(|extension| extension == "md") {
        let (sentences, blocks) = taken_apart(&text);
        let quoted = sentences.split('`').skip(1).step_by(2).map(|code| code.replace('\n', " "));
        quoted.chain(blocks.iter().flat_map(|(_, block)| block.lines().map(str::to_owned))).collect()
    } else {
        text.lines().map(str::to_owned).collect()
    };
    lines.iter().filter_map(|line| arguments(line)).flat_map(|arguments| filled_in(&arguments)).collect()
}

/// The arguments of the program in a line, without a comment or another program that follows.
fn arguments(line: &str) -> Option<String> {
    let is_command = |text: &str| {
        let word = text.split_whitespace().next();
        word.is_some_and(|word| Cli::command().find_subcommand(word).is_some())
    };
    let line = line.trim().trim_start_matches("target/debug/").trim_start_matches("target/release/");
    let starts = line.match_indices("postrider ").map(|(at, name)| &line[at + name.len()..]);
    // A line that begins with the program's name is its command, even if there is none of that name.
    let arguments = starts.into_iter().find(|text| is_command(text)).or_else(|| line.strip_prefix("postrider "))?;
    let ends = ["  ", " | ", " > ", " #", "`"].iter().filter_map(|end| arguments.find(end));
    Some(arguments[..ends.min().unwrap_or(arguments.len())].to_owned())
}

/// The arguments once for each of the alternatives in them (`on|off`).
fn filled_in(arguments: &str) -> Vec<String> {
    let values = [("SHELL", "bash"), ("PRIORITY", "normal"), ("SCENARIO", "accept"), ("[", ""), ("]", ""), ("…", "")];
    let arguments = values.iter().fold(arguments.to_owned(), |text, (open, value)| text.replace(open, value));
    let count = arguments.split(' ').map(|word| word.split('|').count()).max().unwrap_or(1);
    let variant = |index: usize| {
        let words = arguments.split(' ').map(|word| word.split('|').cycle().nth(index).unwrap_or_default());
        words.collect::<Vec<_>>().join(" ")
    };
    (0..count).map(variant).collect()
}

/// Checks that the program accepts these arguments. If they call a service, checks it also with the connection options,
/// in any position.
#[track_caller]
pub fn is_understood(arguments: &str) {
    let name = arguments.split(' ').next().unwrap_or_default();
    static COMMANDS: LazyLock<clap::Command> = LazyLock::new(Cli::command);
    let calls_a_service = COMMANDS
        .find_subcommand(name)
        .is_some_and(|command| command.get_arguments().any(|argument| argument.get_id() == "address"))
        && !arguments.contains("--address");
    let service = "--address https://postrider.example.com --profile production";
    let more =
        if calls_a_service { vec![format!("{arguments} {service}"), format!("{service} {arguments}")] } else { vec![] };
    for arguments in iter::once(arguments.to_owned()).chain(more) {
        let words = iter::once("postrider".to_owned()).chain(split(&arguments));
        // A request for help or for the version is an error without a cause.
        if let Err(error) = Cli::read(words) {
            assert!(matches!(error.kind(), ErrorKind::DisplayHelp | ErrorKind::DisplayVersion), "{arguments}: {error}");
        }
    }
}

/// Words as a shell splits them, as far as the documents need it: blanks, and single quotes.
fn split(arguments: &str) -> Vec<String> {
    let quoted = arguments.split('\'').enumerate();
    quoted
        .flat_map(|(i, part)| match i % 2 {
            0 => part.split_whitespace().map(str::to_owned).collect(),
            _ => vec![part.to_owned()],
        })
        .collect()
}

/// All functions on the page about mappings.
pub fn mapping_of_the_manual() -> String {
    read("docs/http-api.md").split("```jq\n").skip(1).filter_map(|block| block.split("```").next()).collect()
}
