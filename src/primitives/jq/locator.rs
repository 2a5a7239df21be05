//! Finds the line in which a function fails.
//!
//! The errors of jaq have no position. So a copy of the program has a `try` around each term, and the innermost one
//! adds its line to the error. The copy runs only after the real function has failed, and its results are never used.

use std::mem;

use jaq_core::{
    load::{
        lex::StrPart,
        parse::{BinaryOp, Term},
    },
    path::Part,
};

use super::{CallError, Function, Program, SyntaxError, line_of};

const ADD_LINE: &str = r#"def _add_line($line): error(if type == "array" then . else [$line, tostring] end);"#;

impl Program<'_> {
    /// Compiles a copy of the function whose errors are for [`CallError::line`].
    pub fn locator(&self, name: &'static str) -> Result<Option<Function>, SyntaxError> {
        let numbers: Vec<String> = (0..=self.source.lines().count()).map(|line| line.to_string()).collect();
        let mut copy = Program { source: self.source, ..Program::parse(ADD_LINE)? };
        for mut definition in self.definitions.clone() {
            add_lines(&mut definition.body, self.source, &numbers);
            copy.definitions.push(definition);
        }
        copy.function(name)
    }
}

impl CallError {
    /// The line of this error, from the locator's error for the same input. `None` if the locator failed differently.
    pub fn line(&self, of_locator: &Self) -> Option<usize> {
        let (line, text): (usize, String) = serde_json::from_str(&of_locator.to_string()).ok()?;
        (text == self.to_string()).then_some(line)
    }
}

/// Puts a `try` around the term and its parts, and returns its first line. Only names and literals have a position.
/// `numbers` has the text of each line number, since a term borrows its texts.
fn add_lines<'s>(term: &mut Term<&'s str>, source: &str, numbers: &'s [String]) -> Option<usize> {
    let own_line = match term {
        Term::Call(word, _) | Term::Fold(word, ..) | Term::Var(word) | Term::Num(word) => Some(line_of(source, word)),
        Term::Str(_, pieces) => match pieces.first() {
            Some(StrPart::Str(text)) => Some(line_of(source, text)),
            _ => None,
        },
        _ => None,
    };
    let line = parts(term).into_iter().filter_map(|part| add_lines(part, source, numbers)).chain(own_line).min()?;
    // A comma cannot fail, and a `try` around each would double the stack that a long list needs to compile.
    if matches!(term, Term::BinOp(_, BinaryOp::Comma, _)) {
        return Some(line);
    }
    let handler = Term::Call("_add_line", vec![Term::Num(numbers[line].as_str())]);
    *term = Term::TryCatch(Box::new(mem::take(term)), Some(Box::new(handler)));
    Some(line)
}

/// The parts of a term that may stand in a `try`. A path that is updated may not.
fn parts<'t, 's>(term: &'t mut Term<&'s str>) -> Vec<&'t mut Term<&'s str>> {
    use BinaryOp::{Assign, Update, UpdateAlt, UpdateMath};
    match term {
        Term::Arr(Some(part))
        | Term::Neg(part)
        | Term::Label(_, part)
        | Term::TryCatch(_, Some(part))
        | Term::BinOp(_, Assign | Update | UpdateAlt | UpdateMath(_), part) => vec![part],
        Term::BinOp(left, _, right) => vec![left, right],
        Term::Call(name, arguments) if *name != "del" => arguments.iter_mut().collect(),
        Term::Fold(_, items, _, arguments) => arguments.iter_mut().chain([&mut **items]).collect(),
        Term::Def(definitions, rest) => definitions.iter_mut().map(|def| &mut def.body).chain([&mut **rest]).collect(),
        Term::Obj(fields) => fields.iter_mut().filter_map(|(_, value)| value.as_mut()).collect(),
        Term::IfThenElse(branches, otherwise) => {
            branches.iter_mut().flat_map(|(test, result)| [test, result]).chain(otherwise.as_deref_mut()).collect()
        }
        Term::Str(_, pieces) => pieces
            .iter_mut()
            .filter_map(|piece| if let StrPart::Term(part) = piece { Some(part) } else { None })
            .collect(),
        Term::Path(start, path) => {
            let keys =
                path.0.iter_mut().filter_map(|(step, _)| if let Part::Index(key) = step { Some(key) } else { None });
            keys.chain([&mut **start]).collect()
        }
        _ => Vec::new(),
    }
}
