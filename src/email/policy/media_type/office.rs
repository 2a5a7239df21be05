//! Recognizes Office Open XML documents, and whether they have macros or controls.
//!
//! A document is a zip file whose entries are called parts. Its type, and whether it has macros, follow from the media
//! types of the parts in `[Content_Types].xml` (ECMA-376, part 2, section 10.1.2). That file gives types to single
//! parts, and default types to file extensions. A default type is ignored if no part has its extension.

use std::collections::HashMap;

use quick_xml::{Reader, XmlVersion, events::Event};

use super::zip::Entry;

/// For each document format, its media type without macros and with macros. The media type of a document's main part is
/// the first of the two with the suffix `.main+xml`.
const DOCUMENT_TYPES: [(&str, &str); 7] = [
    (DOCX, DOCM),
    ("application/vnd.openxmlformats-officedocument.wordprocessingml.template", DOCM),
    (XLSX, XLSM),
    ("application/vnd.openxmlformats-officedocument.spreadsheetml.template", XLSM),
    (PPTX, PPTM),
    ("application/vnd.openxmlformats-officedocument.presentationml.slideshow", PPTM),
    ("application/vnd.openxmlformats-officedocument.presentationml.template", PPTM),
];

pub(super) const DOCX: &str = "application/vnd.openxmlformats-officedocument.wordprocessingml.document";
pub(super) const XLSX: &str = "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet";
pub(super) const PPTX: &str = "application/vnd.openxmlformats-officedocument.presentationml.presentation";
const DOCM: &str = "application/vnd.ms-word.document.macroenabled.12";
pub(super) const XLSM: &str = "application/vnd.ms-excel.sheet.macroenabled.12";
/// A binary workbook. Its type and that of its main part say "macroenabled" even if it has no macros.
pub(super) const XLSB: &str = "application/vnd.ms-excel.sheet.binary.macroenabled.12";
const XLSB_MAIN_PART: &str = "application/vnd.ms-excel.sheet.binary.macroenabled.main";
const PPTM: &str = "application/vnd.ms-powerpoint.presentation.macroenabled.12";

/// Prefixes of main part types that belong to documents with macros.
const MACRO_TYPE_PREFIXES: [(&str, &str); 3] =
    [("application/vnd.ms-word.", DOCM), ("application/vnd.ms-excel.", XLSM), ("application/vnd.ms-powerpoint.", PPTM)];

/// Whether documents of this `essence` (a media type without parameters) are recognized by their content.
pub(super) fn recognizes(essence: &str) -> bool {
    essence == XLSB || DOCUMENT_TYPES.iter().any(|(plain, with_macros)| [*plain, *with_macros].contains(&essence))
}

/// The type of the document with these content types and entries; `None` if it is not a known one.
pub(super) fn detect(content_types: &[u8], entries: &[Entry]) -> Option<&'static str> {
    let types = PartTypes::parse(content_types)?.in_use(entries);
    let has_main_part = |document| types.iter().any(|media| media.strip_suffix(".main+xml") == Some(document));
    let plain = DOCUMENT_TYPES.iter().find(|(document, _)| has_main_part(*document));
    let main_with_macros = types.iter().find(|media| media.contains("macroenabled") && media.contains(".main"));
    let macro_document = main_with_macros.and_then(|media| {
        MACRO_TYPE_PREFIXES.iter().find(|(prefix, _)| media.starts_with(prefix)).map(|(_, document)| *document)
    });
    let has_macros =
        types.iter().any(|media| is_program_type(media)) || entries.iter().any(|entry| is_program_entry(&entry.name));
    match plain {
        Some((_, with_macros)) if has_macros => Some(*with_macros),
        Some((plain, _)) => Some(*plain),
        None if !has_macros && types.iter().any(|media| media == XLSB_MAIN_PART) => Some(XLSB),
        None => macro_document,
    }
}

/// Whether a part of this type is a program, or a control that runs one.
fn is_program_type(media: &str) -> bool {
    media != XLSB_MAIN_PART
        && ["macroenabled", "vbaproject", "macrosheet", "activex"].iter().any(|kind| media.contains(kind))
}

/// Whether Office loads macros or ActiveX controls from a zip entry with this name.
pub(super) fn is_program_entry(name: &str) -> bool {
    let mut segments = name.rsplit('/');
    segments.next() == Some("vbaproject.bin") || segments.any(|folder| matches!(folder, "macrosheets" | "activex"))
}

/// The media types of the parts, in lower case.
#[derive(Default)]
struct PartTypes {
    /// The default type for each extension.
    defaults: HashMap<String, String>,
    /// The type of single parts, by part name, which begins with a slash.
    overrides: HashMap<String, String>,
}

impl PartTypes {
    /// Parses `[Content_Types].xml`. Returns `None` if it is not well-formed, or has a document type declaration, which
    /// Office refuses.
    fn parse(xml: &[u8]) -> Option<Self> {
        let text = String::from_utf8_lossy(xml);
        let mut reader = Reader::from_str(text.trim_prefix('\u{feff}'));
        let mut types = Self::default();
        loop {
            let element = match reader.read_event().ok()? {
                Event::Start(element) | Event::Empty(element) => element,
                Event::DocType(_) => return None,
                Event::Eof => return Some(types),
                _ => continue,
            };
            let attribute = |name: &str| {
                let found = element.attributes().with_checks(false).flatten().find(|a| a.key.0 == name)?;
                Some(found.normalized_value(XmlVersion::Implicit1_0).ok()?.trim().to_ascii_lowercase())
            };
            let (list, key) = match element.local_name().into_inner() {
                "Default" => (&mut types.defaults, attribute("Extension")?),
                "Override" => (&mut types.overrides, attribute("PartName")?),
                _ => continue,
            };
            list.insert(key, attribute("ContentType")?);
        }
    }

    /// Returns the types in use: the default type of each existing part without an override, and all override types.
    fn in_use(mut self, entries: &[Entry]) -> Vec<String> {
        let by_extension = entries.iter().filter_map(|entry| {
            let has_override = self.overrides.contains_key(&format!("/{}", entry.name));
            let (_, extension) = entry.name.rsplit_once('.').filter(|_| !has_override)?;
            self.defaults.get(extension).cloned()
        });
        let mut types: Vec<String> = by_extension.collect();
        types.extend(self.overrides.drain().map(|(_, media)| media));
        types.sort_unstable();
        types.dedup();
        types
    }
}
