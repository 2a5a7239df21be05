//! Hides one-time codes in the subject of a sensitive email from the help desk and from operators.

/// The shortest run of digits that may be a code.
const MIN_CODE_DIGITS: usize = 4;

/// The fewest digits of a code in groups. Fewer are more likely a range, such as `10-15`.
const MIN_GROUPED_DIGITS: usize = 6;

/// What stands for a code of any length. `store/refused_emails/list.sql` depends on it.
const MASK: &str = "****";

/// Replaces each run of four or more digits, in any script, and each code in shorter groups, such as `482 913`.
pub fn mask_codes(subject: &str) -> String {
    let characters: Vec<char> = subject.chars().collect();
    let mut masked = String::with_capacity(subject.len());
    let mut rest = characters.as_slice();
    while let [first, after @ ..] = rest {
        if let Some(length) = code_length(rest) {
            masked.push_str(MASK);
            rest = &rest[length..];
        } else {
            masked.push(*first);
            rest = after;
        }
    }
    masked
}

/// The length of the code with which the text begins, if it does.
fn code_length(text: &[char]) -> Option<usize> {
    let mut digits = leading_digits(text);
    if digits >= MIN_CODE_DIGITS {
        return Some(digits);
    }
    let mut length = digits;
    while digits > 0
        && let [separator, after @ ..] = &text[length..]
        && (separator.is_whitespace() || matches!(separator, '-' | '\u{2010}'..='\u{2014}'))
        && let group @ 1..MIN_CODE_DIGITS = leading_digits(after)
    {
        digits += group;
        length += 1 + group;
    }
    (digits >= MIN_GROUPED_DIGITS).then_some(length)
}

fn leading_digits(text: &[char]) -> usize {
    text.iter().take_while(|character| character.is_numeric()).count()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_may_be_a_code_is_masked() {
        for (subject, expected) in [
            ("482913 is your verification code", "**** is your verification code"),
            ("G-4829, valid for 120 s (or 48291300)", "G-****, valid for 120 s (or ****)"),
            ("验证码４８２９１３。", "验证码****。"),
            ("Reset your password", "Reset your password"),
            ("482 913 is your code", "**** is your code"),
            ("482-913, 48 29 13 or 482\u{a0}913", "****, **** or ****"),
            ("In 10-15 days, by 2027-01-31, for 120 or 150", "In 10-15 days, by ****-01-31, for 120 or 150"),
            ("", ""),
        ] {
            assert_eq!(mask_codes(subject), expected);
        }
    }
}
