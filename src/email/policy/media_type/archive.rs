//! Recognizes zip files, and document formats that are based on zip.
//!
//! An archive that is damaged, or is not in a known format, counts as a plain zip file.

use super::{
    VBA_PROJECT, office,
    zip::{Entry, entries},
};

/// An archive of unknown content.
pub(super) const ZIP: &str = "application/zip";

/// Document formats that state their media type in a zip entry named `mimetype`.
const SELF_DESCRIBING: [&str; 10] = [
    "application/epub+zip",
    "application/vnd.oasis.opendocument.graphics",
    "application/vnd.oasis.opendocument.graphics-template",
    "application/vnd.oasis.opendocument.presentation",
    "application/vnd.oasis.opendocument.presentation-template",
    "application/vnd.oasis.opendocument.spreadsheet",
    "application/vnd.oasis.opendocument.spreadsheet-template",
    "application/vnd.oasis.opendocument.text",
    "application/vnd.oasis.opendocument.text-master",
    "application/vnd.oasis.opendocument.text-template",
];

/// Whether documents of this `essence` (a media type without parameters) are recognized by their content.
pub(super) fn recognizes(essence: &str) -> bool {
    let other = [
        ZIP,
        "application/java-archive",
        "application/vnd.android.package-archive",
        "application/vnd.apple.pkpass",
        "application/x-opendocument-macros",
    ];
    office::recognizes(essence) || SELF_DESCRIBING.contains(&essence) || other.contains(&essence)
}

/// Detects the media type of a zip file from its entries.
pub(super) fn detect(content: &[u8]) -> &'static str {
    let Some(entries) = entries(content) else { return ZIP };
    let find = |name: &str| entries.iter().find(|entry| entry.name == name);
    let read = |entry: &Entry| entry.read(content).unwrap_or_default();
    if find("androidmanifest.xml").is_some() {
        "application/vnd.android.package-archive"
    } else if find("meta-inf/manifest.mf").is_some() || entries.iter().any(|e| e.name.ends_with(".class")) {
        "application/java-archive"
    } else if let Some(types) = find("[content_types].xml") {
        let has_macros = entries.iter().any(|entry| office::is_program_entry(&entry.name));
        office::detect(&read(types), &entries).unwrap_or(if has_macros { VBA_PROJECT } else { ZIP })
    } else if let Some(mimetype) = find("mimetype") {
        detect_by_mimetype_entry(&read(mimetype), &entries)
    } else if ["pass.json", "manifest.json", "signature"].iter().all(|name| find(name).is_some()) {
        "application/vnd.apple.pkpass"
    } else {
        ZIP
    }
}

fn detect_by_mimetype_entry(name: &[u8], entries: &[Entry]) -> &'static str {
    match SELF_DESCRIBING.iter().find(|known| known.as_bytes() == name.trim_ascii()) {
        Some(_) if entries.iter().any(is_macro) => "application/x-opendocument-macros",
        Some(media) => media,
        None => ZIP,
    }
}

fn is_macro(entry: &Entry) -> bool {
    ["basic/", "scripts/", "dialogs/"].iter().any(|folder| entry.name.starts_with(folder))
}
