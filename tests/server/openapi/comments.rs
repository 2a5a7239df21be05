//! Turns the comments of the proto files into descriptions.

use prost_reflect::{DescriptorPool, FileDescriptor};

/// The comment before the element with that path, as Markdown.
pub(super) fn comment(file: &FileDescriptor, path: &[i32]) -> String {
    let source = file.file_descriptor_proto().source_code_info.as_ref().expect("the descriptors have comments");
    let location = source.location.iter().find(|location| location.path == path).expect("the element has a location");
    with_json_names(&unwrapped(location.leading_comments()), file.parent_pool())
}

/// Puts each paragraph and each item of a list on one line.
fn unwrapped(comment: &str) -> String {
    let mut text = String::new();
    for line in comment.trim().lines().map(str::trim) {
        let is_at_line_start = text.is_empty() || text.ends_with('\n');
        if line.is_empty() {
            text.push_str("\n\n");
        } else if !is_at_line_start {
            text.push(if line.starts_with("- ") { '\n' } else { ' ' });
        }
        text.push_str(line);
    }
    text
}

/// Writes the names of fields as JSON has them: `expire_at` becomes `expireAt`.
fn with_json_names(text: &str, pool: &DescriptorPool) -> String {
    let is_separator = |c: char| !c.is_alphanumeric() && c != '_';
    let mut result = String::new();
    for piece in text.split_inclusive(is_separator) {
        let word = piece.trim_end_matches(is_separator);
        // A scope can have the name of a field.
        let may_be_field = word.contains('_') && !result.ends_with("scope ");
        let field = may_be_field.then(|| pool.all_messages().find_map(|message| message.get_field_by_name(word)));
        match field.flatten() {
            Some(field) => result.push_str(&piece.replace(word, field.json_name())),
            None => result.push_str(piece),
        }
    }
    result
}
