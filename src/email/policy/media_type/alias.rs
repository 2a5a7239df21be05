//! Aliases of media types: names that were used before a type was registered with IANA, and nonstandard names that
//! browsers and libraries send.

use super::{DOCX, PPTX, XLSX, archive};

/// Each registered type with its aliases, which are separated by spaces.
const ALIASES: [(&str, &str); 32] = [
    ("application/gzip", "application/x-gzip"),
    ("application/json", "text/json application/x-json text/x-json"),
    ("application/msword", "application/doc application/vnd.ms-word application/vnd.msword application/x-msword"),
    ("application/pdf", "application/acrobat application/x-pdf applications/vnd.pdf text/pdf text/x-pdf"),
    ("application/pkcs7-mime", "application/x-pkcs7-mime"),
    ("application/pkcs7-signature", "application/x-pkcs7-signature"),
    ("application/rtf", "application/x-rtf text/rtf"),
    ("application/vnd.apple.keynote", "application/x-iwork-keynote-sffkey"),
    ("application/vnd.apple.numbers", "application/x-iwork-numbers-sffnumbers"),
    ("application/vnd.apple.pages", "application/x-iwork-pages-sffpages"),
    (
        "application/vnd.ms-excel",
        "application/excel application/msexcel application/vnd.msexcel application/x-excel application/x-msexcel \
         application/xls",
    ),
    (
        "application/vnd.ms-powerpoint",
        "application/mspowerpoint application/powerpoint application/ppt application/x-mspowerpoint",
    ),
    (PPTX, "application/haansoftpptx application/pptx application/wps-office.pptx"),
    (XLSX, "application/haansoftxlsx application/wps-office.xlsx application/xlsx"),
    (DOCX, "application/docx application/haansoftdocx application/wps-office.docx"),
    ("application/xml", "application/x-xml text/xml"),
    ("application/yaml", "application/x-yaml text/x-yaml text/yaml"),
    ("application/zip", "application/x-zip application/x-zip-compressed"),
    ("audio/mpeg", "audio/mp3 audio/x-mp3 audio/x-mpeg"),
    ("audio/wav", "audio/vnd.wave audio/wave audio/x-wav"),
    ("image/bmp", "image/x-bmp image/x-ms-bmp"),
    ("image/heif", "image/heic"),
    ("image/jpeg", "image/jpg image/pjpeg image/x-jpeg"),
    ("image/png", "image/x-png"),
    ("image/tiff", "image/tif image/x-tif image/x-tiff"),
    ("image/vnd.microsoft.icon", "image/ico image/icon image/x-icon"),
    ("message/rfc822", "application/eml application/vnd.ms-outlook-eml message/x-rfc822"),
    (
        "text/calendar",
        "application/calendar application/ical application/ics application/x-ical text/ical text/ics text/x-ical \
         text/x-vcalendar",
    ),
    (
        "text/csv",
        "application/csv application/x-csv text/comma-separated-values text/x-comma-separated-values text/x-csv",
    ),
    ("text/markdown", "text/x-markdown"),
    ("text/plain", "application/text application/txt text/txt text/x-log"),
    ("text/vcard", "application/vcard application/x-vcard text/directory text/vcf text/x-vcard"),
];

/// Generic types that say nothing about a file. Wildcards such as `image/*` are generic too, but are not listed here.
const GENERIC: [&str; 15] = [
    "application/binary",
    "application/download",
    "application/encrypted",
    "application/force-download",
    "application/octate-stream",
    "application/octet-stream",
    "application/octetstream",
    "application/unknown",
    "application/vnd.ms-office",
    "application/x-binary",
    "application/x-download",
    "application/x-force-download",
    "application/x-octet-stream",
    "application/x-ole-storage",
    "binary/octet-stream",
];

/// Types that Windows programs declare for every file they can open, each with the real types that these files may
/// have.
const OPENED_BY: [(&str, &[&str]); 3] = [
    (
        "application/vnd.ms-excel",
        &[
            "text/csv",
            "text/plain",
            "text/tab-separated-values",
            XLSX,
            "application/vnd.oasis.opendocument.spreadsheet",
        ],
    ),
    ("application/msword", &[DOCX, "application/vnd.oasis.opendocument.text"]),
    ("application/vnd.ms-powerpoint", &[PPTX, "application/vnd.oasis.opendocument.presentation"]),
];

/// Returns the registered type if `essence` (a media type without parameters) is an alias, and otherwise `essence`.
pub(super) fn registered(essence: &str) -> &str {
    let entry = ALIASES.iter().find(|(_, aliases)| aliases.split(' ').any(|alias| alias == essence));
    entry.map_or(essence, |(media, _)| *media)
}

/// Whether the name is a wildcard or a generic one, which says nothing about the file.
pub(super) fn is_generic(essence: &str) -> bool {
    GENERIC.contains(&essence) || essence.ends_with("/*")
}

/// Whether `declared` is acceptable for a file of the type `detected` because the same program opens both: CSV declared
/// as Excel, or a zip-based document declared as a zip file.
pub(super) fn opens_in_same_program(declared: &str, detected: &str) -> bool {
    (declared == archive::ZIP && archive::recognizes(detected))
        || OPENED_BY.iter().any(|(media, files)| *media == declared && files.contains(&detected))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_alias_has_one_registered_type() {
        let names: Vec<&str> = ALIASES.iter().flat_map(|(_, names)| names.split(' ')).collect();
        for name in &names {
            assert_eq!(names.iter().filter(|other| *other == name).count(), 1, "{name}");
            assert_eq!(registered(registered(name)), registered(name), "{name}");
        }
        assert_eq!(registered("text/x-vcard"), "text/vcard");
        assert_eq!(registered("image/gif"), "image/gif");
    }
}
