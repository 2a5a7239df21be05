//! Splits HTML into tokens, in memory that stays close to the size of the HTML.
//!
//! Use [`tokenize`] in place of `Tokenizer::new`. The default emitter queues an error for each control character of a
//! text, and keeps every attribute of a tag. Either takes many times the bytes that cause it.

use html5gum::{DefaultEmitter, Emitter, Error, ForwardingEmitter, State, StringReader, Token, Tokenizer};

/// The maximum number of attributes that are read of one tag.
const MAX_ATTRIBUTES: usize = 256;

/// Returns the tokens of HTML, without errors for its faulty characters.
pub fn tokenize(html: &str) -> Tokenizer<StringReader<'_>, impl Emitter<Token = Token>> {
    Tokenizer::new_with_emitter(html, BoundedEmitter::default())
}

#[derive(Default)]
struct BoundedEmitter {
    inner: DefaultEmitter,
    /// How many attributes the current tag has had so far.
    attribute_count: usize,
}

impl ForwardingEmitter for BoundedEmitter {
    type Token = Token;

    fn inner(&mut self) -> &mut impl Emitter<Token = Token> {
        &mut self.inner
    }

    fn should_emit_errors(&mut self) -> bool {
        false
    }

    fn emit_error(&mut self, _: Error) {}

    fn init_attribute(&mut self) {
        self.attribute_count += 1;
        Emitter::init_attribute(&mut self.inner);
    }

    fn push_attribute_name(&mut self, name: &[u8]) {
        if self.attribute_count <= MAX_ATTRIBUTES {
            Emitter::push_attribute_name(&mut self.inner, name);
        }
    }

    fn push_attribute_value(&mut self, value: &[u8]) {
        if self.attribute_count <= MAX_ATTRIBUTES {
            Emitter::push_attribute_value(&mut self.inner, value);
        }
    }

    fn emit_current_tag(&mut self) -> Option<State> {
        self.attribute_count = 0;
        Emitter::emit_current_tag(&mut self.inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_faulty_character_adds_no_token() {
        for (fault, shown) in
            [("\u{1}", "\u{1}"), ("\0", "\0"), ("\u{fffe}", "\u{fffe}"), ("&#1;", "\u{1}"), ("< ", "< ")]
        {
            let html = fault.repeat(100);
            let tokens = Vec::from_iter(tokenize(&html).flatten());
            assert_eq!(tokens.len(), 1, "{fault:?}");
            assert!(matches!(&tokens[0], Token::String(text) if text.as_slice() == shown.repeat(100).as_bytes()));
        }
    }

    #[test]
    fn each_tag_keeps_a_limited_number_of_attributes() {
        let attributes: String = (0..2 * MAX_ATTRIBUTES).map(|index| format!(" a{index}=x")).collect();
        let html = format!("<p{attributes}><a href=y>");
        let values = tokenize(&html).flatten().map(|token| match token {
            Token::StartTag(tag) => tag.attributes.values().map(|value| String::from_utf8_lossy(value)).collect(),
            other => format!("{other:?}"),
        });
        assert_eq!(Vec::from_iter(values), ["x".repeat(MAX_ATTRIBUTES), "y".to_owned()]);
    }
}
