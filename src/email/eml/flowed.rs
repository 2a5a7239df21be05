//! Text with `format=flowed` (RFC 3676), where a line that ends in a space continues on the next one.

/// Puts each paragraph on one line. `delsp` is the `DelSp` parameter of the Content-Type: if it is true, the trailing
/// space that marks a continued line is removed.
pub(super) fn unwrap(text: &str, delsp: bool) -> String {
    let mut unwrapped = String::with_capacity(text.len());
    // The quote depth of the previous line, if that line continues on this one.
    let mut continued_depth = None;
    for line in text.split_terminator('\n') {
        let line = line.trim_suffix('\r');
        let unquoted = line.trim_start_matches('>');
        let depth = line.len() - unquoted.len();
        // Undo space-stuffing: the sender adds a space before a line that begins with `>` or `From ` (RFC 3676, section
        // 4.4).
        let content = unquoted.trim_prefix(' ');
        let is_signature = content == "-- ";
        if continued_depth != Some(depth) || is_signature {
            if continued_depth.is_some() {
                unwrapped.push('\n');
            }
            unwrapped.push_str(&line[..depth]);
            unwrapped.push_str(if depth > 0 { " " } else { "" });
        }
        let continues = content.ends_with(' ') && !is_signature;
        unwrapped.push_str(if continues && delsp { &content[..content.len() - 1] } else { content });
        continued_depth = continues.then_some(depth);
        if !continues {
            unwrapped.push('\n');
        }
    }
    if !text.ends_with('\n') && unwrapped.ends_with('\n') {
        unwrapped.pop();
    }
    unwrapped
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_paragraph_is_one_line() {
        for (text, delsp, expected) in [
            ("One line \r\ngoes on.\r\nTwo.\r\n", false, "One line goes on.\nTwo.\n"),
            ("請求 \n書\n", true, "請求書\n"),
            ("> quoted \n> text\n>> older \nnew\n", false, "> quoted text\n>> older \nnew\n"),
            ("Bye \n-- \nAda\n > no quotation\n", false, "Bye \n-- \nAda\n> no quotation\n"),
            ("Open ", false, "Open "),
            ("Open \nend", false, "Open end"),
            ("", false, ""),
        ] {
            assert_eq!(unwrap(text, delsp), expected, "{text:?}");
        }
    }
}
