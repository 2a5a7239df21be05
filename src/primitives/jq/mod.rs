//! Compiles and runs the functions of a jq program, with the crate jaq.
//!
//! A function sees only its input and `$token`. It cannot read the environment or files, print or halt. One that does
//! not end is stopped. Its memory is not limited, and neither is the time of a single operation.

mod locator;

use std::{
    cell::Cell,
    panic::{self, AssertUnwindSafe},
    ptr,
};

use jaq_core::{
    Compiler, Ctx, DataT, Filter, Lut, Vars,
    data::HasLut,
    load::{self, Arena, File, Lexer, Loader, Parser, lex::Token, parse::Def},
    native::Fun,
};
use jaq_json::Val;
use serde_json::Value;

/// The parts of jq's library that reach outside. The last two read the machine's time zone.
const FORBIDDEN: [&str; 9] =
    ["env", "halt", "halt_error", "debug", "debug_empty", "stderr", "stderr_empty", "localtime", "strflocaltime"];

/// How many terms a call may evaluate, and how many more for each value and each byte of text in its input.
const BASE_STEPS: usize = 200_000;
const STEPS_PER_INPUT_UNIT: usize = 100;

/// How much of the stack a call may use. A thread has 2 MiB.
const MAX_STACK_BYTES: usize = 768 * 1024;

/// A mistake in the text of a program.
#[derive(Debug, thiserror::Error)]
#[error("line {line}: {reason}")]
pub struct SyntaxError {
    line: usize,
    reason: String,
}

impl SyntaxError {
    /// `span` is a slice of `source`.
    fn at(source: &str, span: &str, reason: String) -> Self {
        Self { line: line_of(source, span), reason }
    }

    fn expected(source: &str, expected: &str, found: &str) -> Self {
        let reason = match found.split_whitespace().next() {
            // A string may hold a key.
            Some(word) if word.starts_with('"') => format!("expected {expected}, found a string"),
            Some(word) => format!("expected {expected}, found `{word:.20}`"),
            None => format!("expected {expected}, found the end"),
        };
        Self::at(source, found, reason)
    }
}

/// Why a call gave no result.
#[derive(Debug, thiserror::Error)]
pub enum CallError {
    /// The function has called `error`. The text may quote any value.
    #[error("{0}")]
    Raised(String),
    /// An operation has failed. The text may quote any value.
    #[error("{0}")]
    Failed(String),
    #[error("it does not end, or calls itself too deeply")]
    Stopped,
    #[error("its result is not JSON")]
    NotJson,
}

impl CallError {
    /// What went wrong, in words that quote no value and so may be logged.
    pub fn without_values(&self) -> String {
        let text = match self {
            Self::Raised(_) => return "a function has refused its input".to_owned(),
            Self::Stopped | Self::NotJson => return self.to_string(),
            Self::Failed(text) => text,
        };
        match text.rsplit_once(" as ") {
            // In this error, jaq puts the name of a type last.
            Some((_, expected)) if text.starts_with("cannot use ") => format!("cannot use a value as {expected}"),
            _ if text.starts_with("cannot index ") => "cannot index a value with this key".to_owned(),
            _ => "an operation does not fit its values".to_owned(),
        }
    }
}

/// A parsed program that consists of definitions only.
pub struct Program<'s> {
    source: &'s str,
    definitions: Vec<Def<&'s str>>,
}

impl<'s> Program<'s> {
    pub fn parse(source: &'s str) -> Result<Self, SyntaxError> {
        let tokens = Lexer::new(source).lex().map_err(|errors| match &errors[0] {
            (load::lex::Expect::Delim(open), "") => SyntaxError::at(source, open, format!("`{open}` is not closed")),
            (expected, found) => SyntaxError::expected(source, expected.as_str(), found),
        })?;
        let definitions = Parser::new(&tokens).parse(Parser::defs).map_err(|errors| {
            let (expected, found) = &errors[0];
            let expected = if let load::parse::Expect::Nothing = expected { "`def`" } else { expected.as_str() };
            SyntaxError::expected(source, expected, Token::opt_as_str(*found, source))
        })?;
        Ok(Self { source, definitions })
    }

    /// The line in which the function without arguments is defined, if it is.
    pub fn line_of(&self, name: &str) -> Option<usize> {
        let definition = self.definitions.iter().rfind(|def| def.name == name && def.args.is_empty())?;
        Some(line_of(self.source, definition.name))
    }

    /// Checks that every function and variable that the program uses exists.
    pub fn check(&self) -> Result<(), SyntaxError> {
        self.compile(".", &["$token"]).map(drop)
    }

    /// Whether a program that has passed [`check`](Self::check) uses `$token`.
    pub fn uses_token(&self) -> bool {
        self.compile(".", &[]).is_err()
    }

    /// Compiles the function without arguments that has this name, if there is one.
    pub fn function(&self, name: &'static str) -> Result<Option<Function>, SyntaxError> {
        let Some(line) = self.line_of(name) else { return Ok(None) };
        Ok(Some(Function { name, line, filter: self.compile(name, &["$token"])? }))
    }

    fn compile(&self, main: &'static str, variables: &[&'static str]) -> Result<Filter<Limited>, SyntaxError> {
        let arena = Arena::default();
        let replacements = Program::parse(include_str!("library.jq"))?.definitions;
        let library = jaq_core::defs().chain(jaq_std::defs()).chain(jaq_json::defs()).chain(replacements);
        let library: Vec<Def<&'static str>> = library.filter(|def| !FORBIDDEN.contains(&def.name)).collect();
        let mut definitions: Vec<Def<&str>> = library;
        definitions.extend(self.definitions.iter().cloned());
        let modules = Loader::new(definitions).load(&arena, File { code: main, path: () });
        let modules = modules.map_err(|_| SyntaxError { line: 1, reason: format!("`{main}` cannot be called") })?;

        let natives = jaq_core::funs().chain(jaq_std::funs()).chain(jaq_json::funs());
        let natives: Vec<Fun<Limited>> = natives.filter(|(name, ..)| !FORBIDDEN.contains(name)).collect();
        let compiler: Compiler<&str, Limited> = Compiler::default();
        let compiler = compiler.with_funs(natives);
        compiler.with_global_vars(variables.iter().map(|name| &**name)).compile(modules).map_err(|errors| {
            let (name, undefined) = &errors[0].1[0];
            let reason = match undefined.as_str() {
                _ if FORBIDDEN.contains(name) || *name == "$ENV" => format!("`{name}` is not allowed"),
                "filter" => format!("there is no function `{name}` with this number of arguments"),
                kind => format!("there is no {kind} `{name}`"),
            };
            SyntaxError::at(self.source, name, reason)
        })
    }
}

/// The line, from 1, in which a slice of `source` begins. The end of the text counts as its last line with words.
fn line_of(source: &str, span: &str) -> usize {
    let offset = span.as_ptr().addr().wrapping_sub(source.as_ptr().addr());
    source.trim_end().bytes().take(offset).filter(|&byte| byte == b'\n').count() + 1
}

/// A compiled function.
pub struct Function {
    pub name: &'static str,
    /// The line in which its definition begins.
    pub line: usize,
    filter: Filter<Limited>,
}

impl Function {
    /// Runs the function to its end, and returns all its results.
    pub fn call(&self, input: Value, token: Option<&str>) -> Result<Vec<Value>, CallError> {
        let mut size = 0;
        let input = to_val(input, &mut size);
        let steps = Cell::new(BASE_STEPS + STEPS_PER_INPUT_UNIT * size);
        let limits = Limits { lut: &self.filter.lut, steps: &steps, stack_start: stack_position() };
        let token = token.map_or(Val::Null, |token| Val::from(token.to_owned()));
        let run = || {
            let results = self.filter.id.run((Ctx::<Limited>::new(limits, Vars::new([token])), input));
            results.map(|result| to_json(&result.map_err(call_error)?)).collect()
        };
        panic::catch_unwind(AssertUnwindSafe(run)).unwrap_or(Err(CallError::Stopped))
    }
}

fn call_error(exception: jaq_core::Exn<'_, Val>) -> CallError {
    let Ok(error) = exception.get_err() else { return CallError::Stopped };
    let value = error.clone().into_val();
    let text = match &value {
        Val::TStr(text) => String::from_utf8_lossy(text).into_owned(),
        other => other.to_string(),
    };
    // The errors of operations consist of several parts, and so differ from their own text.
    if error == jaq_core::Error::new(value) { CallError::Raised(text) } else { CallError::Failed(text) }
}

/// Converts JSON without copying its texts. Adds the number of its values and of the bytes in its texts to `size`.
fn to_val(json: Value, size: &mut usize) -> Val {
    *size += 1 + json.as_str().map_or(0, str::len);
    match json {
        Value::Null => Val::Null,
        Value::Bool(value) => Val::Bool(value),
        Value::Number(number) => jaq_json::read::parse_single(number.to_string().as_bytes()).unwrap_or_default(),
        Value::String(text) => Val::from(text),
        Value::Array(items) => items.into_iter().map(|item| to_val(item, size)).collect(),
        Value::Object(fields) => {
            Val::obj(fields.into_iter().map(|(name, value)| (Val::from(name), to_val(value, size))).collect())
        }
    }
}

/// The values of jaq are a superset of JSON, with bytes, infinity, and keys of any type.
fn to_json(value: &Val) -> Result<Value, CallError> {
    serde_json::from_str(&value.to_string()).map_err(|_| CallError::NotJson)
}

/// Tells jaq that a call has [`Limits`] as its data.
struct Limited;

impl DataT for Limited {
    type V<'a> = Val;
    type Data<'a> = Limits<'a>;
}

#[derive(Clone, Copy)]
struct Limits<'a> {
    lut: &'a Lut<Limited>,
    steps: &'a Cell<usize>,
    stack_start: usize,
}

impl<'a> HasLut<'a, Limited> for Limits<'a> {
    /// jaq has no limits of its own, but it asks for its table of terms at each step. A call that exceeds a limit is
    /// unwound to [`Function::call`], which no `try` in the program can prevent.
    fn lut(&self) -> &'a Lut<Limited> {
        if self.steps.get() == 0 || stack_position().abs_diff(self.stack_start) > MAX_STACK_BYTES {
            panic::resume_unwind(Box::new(()));
        }
        self.steps.set(self.steps.get() - 1);
        self.lut
    }
}

fn stack_position() -> usize {
    let marker = 0_u8;
    ptr::from_ref(std::hint::black_box(&marker)).addr()
}
