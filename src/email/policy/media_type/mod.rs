//! Detects the media type of a file, and checks whether it may be sent.
//!
//! Software determines a file's type in three ways: by its content, by its declared type (mail clients), or by its
//! extension (operating systems). All three types must be allowed, so that a program cannot hide behind a harmless
//! name, nor a script behind a harmless type. In this module, an `essence` is a media type without its parameters, and
//! a type is "named" if the settings allow it explicitly or by `*/*`, not only by a wildcard such as `image/*`.

mod alias;
mod archive;
mod forwarded;
mod markup;
mod office;
pub(super) mod parameters;
mod text;
mod zip;

use std::{collections::HashSet, io::Cursor};

use memchr::memmem;
use postrider_config as config;

use self::{
    alias::{is_generic, opens_in_same_program, registered},
    forwarded::first_refused_part,
    markup::{FLAT_OPEN_DOCUMENTS, OPEN_DOCUMENT_MACROS},
    office::{DOCX, PPTX, XLSB, XLSM, XLSX},
    text::read,
};
use crate::message::{EMAIL_TYPE, MediaType, opens_as_email};

/// Types that can contain a program, besides those in [`PROGRAM_EXTENSIONS`]. A wildcard does not cover them: they must
/// be named.
const PROGRAM_TYPES: [&str; 26] = [
    "application/ecmascript",
    "application/java",
    "application/javascript",
    "application/octet-stream",
    "application/postscript",
    "application/rtf",
    "application/vnd.android.dex",
    "application/vnd.ms-cab-compressed",
    VBA_PROJECT,
    "application/wasm",
    "application/x-csh",
    "application/x-executable",
    "application/x-java-archive",
    "application/x-javascript",
    "application/x-llvm",
    "application/x-msdos-program",
    "application/x-msdownload",
    "application/x-mso-xml",
    "application/x-ole-storage",
    OPEN_DOCUMENT_MACROS,
    "application/x-sh",
    "application/x-shellscript",
    "application/x-shockwave-flash",
    "application/x-vhd",
    "text/ecmascript",
    "text/livescript",
];

/// Documents and data among the types that can contain a program. People send them every day, so they are allowed
/// unless the settings have a list. Macros in an Office file make it another type.
const DOCUMENT_TYPES: [&str; 12] = [
    "application/msword",
    "application/postscript",
    "application/rtf",
    "application/vnd.ms-excel",
    "application/vnd.ms-powerpoint",
    "application/x-mso-xml",
    "application/xhtml+xml",
    "image/svg+xml",
    "text/html",
    OCTET_STREAM,
    OLE_STORAGE,
    XLSB,
];

/// The extensions of those types that stand for add-ins, macro sheets and queries, and not for documents.
const ADD_IN_EXTENSIONS: [&str; 10] = ["dqy", "iqy", "oqy", "ppa", "rqy", "slk", "wiz", "xla", "xll", "xlm"];

/// The media types that may be sent.
#[derive(Clone, Debug, Default)]
pub(super) struct AllowedTypes {
    names: HashSet<String>,
    kinds: HashSet<String>,
    /// Whether `*/*` is set. Every type then counts as named, even those that can contain a program.
    all: bool,
    /// Whether the settings have no list. Every type except those of programs, scripts and macros then counts as named.
    all_but_programs: bool,
}

impl AllowedTypes {
    pub(super) fn from_settings(settings: &config::Policy) -> Self {
        let listed = settings.attachment_types.as_deref().unwrap_or_default();
        let allowed = Self::new(&[listed, &settings.extra_attachment_types].concat());
        Self { all_but_programs: settings.attachment_types.is_none(), ..allowed }
    }

    /// Parses patterns such as `application/pdf` and `image/*`. Such a wildcard does not cover types that can contain a
    /// program; `*/*` allows everything. An invalid pattern matches nothing.
    pub(super) fn new(patterns: &[String]) -> Self {
        let mut allowed = Self::default();
        for pattern in patterns {
            let pattern = pattern.trim().to_ascii_lowercase();
            match pattern.split_once('/') {
                Some(("*", "*")) => allowed.all = true,
                Some((kind, "*")) => drop(allowed.kinds.insert(kind.to_owned())),
                _ => drop(allowed.names.insert(registered(&pattern).to_owned())),
            }
        }
        allowed
    }

    /// Allows every type.
    pub(super) fn all() -> Self {
        Self { all: true, ..Self::default() }
    }

    /// Whether every type is allowed, which turns the check of types off.
    pub(super) fn is_all(&self) -> bool {
        self.all
    }

    /// Whether the settings allow this type by name or by `*/*`, and not merely by a wildcard such as `image/*`.
    pub(super) fn allows_by_name(&self, essence: &str) -> bool {
        let is_document = DOCUMENT_TYPES.contains(&essence) || FLAT_OPEN_DOCUMENTS.contains(&essence);
        self.lists(essence) || (self.all_but_programs && (!is_executable(essence) || is_document))
    }

    /// Whether the operator has written this type, or `*/*`. Two formats also count under their type with macros.
    fn lists(&self, essence: &str) -> bool {
        self.all
            || self.names.contains(essence)
            || (essence == XLSB && self.names.contains(XLSM))
            || (FLAT_OPEN_DOCUMENTS.contains(&essence) && self.names.contains(OPEN_DOCUMENT_MACROS))
    }

    /// Whether this type (lower-case, without parameters) may be sent.
    fn covers(&self, essence: &str) -> bool {
        let kind = essence.split_once('/').map_or("", |(kind, _)| kind);
        // A format that is written in XML or JSON says so by a suffix (RFC 6839).
        let has_named_syntax = match essence.rsplit_once('+') {
            Some((_, "xml")) => self.allows_by_name("application/xml"),
            Some((_, "json")) => self.allows_by_name("application/json"),
            _ => false,
        };
        self.allows_by_name(essence) || (!is_executable(essence) && (self.kinds.contains(kind) || has_named_syntax))
    }
}

/// Whether content of this type can be executed.
pub(super) fn is_executable(essence: &str) -> bool {
    let has_extension = PROGRAM_EXTENSIONS.iter().any(|(media, _)| *media == essence);
    let is_listed = PROGRAM_TYPES.contains(&essence) || FLAT_OPEN_DOCUMENTS.contains(&essence);
    has_extension || is_listed || essence.contains("macroenabled")
}

/// Magic numbers that the crate `infer` does not know, or does not tell apart well enough.
const MAGIC_NUMBERS: [(&[u8], &str); 6] = [
    (b"MZ", "application/vnd.microsoft.portable-executable"),
    (b"\x4c\0\0\0\x01\x14\x02\0", "application/x-ms-shortcut"),
    (b"ITSF", "application/vnd.ms-htmlhelp"),
    (b"MSCF", "application/vnd.ms-cab-compressed"),
    (b"\xca\xfe\xba\xbe", "application/java"),
    (b"dex\n", "application/vnd.android.dex"),
];

/// The type that `infer` reports for every ASN.1 file: certificates, but also signed and encrypted documents.
const ASN1: &str = "application/x-x509-ca-cert";

/// The magic number of OLE compound files: the old Office formats, Windows installers and Outlook messages.
const OLE: &[u8] = b"\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1";

/// The type of an OLE file that is not recognized as a more specific one.
const OLE_STORAGE: &str = "application/x-ole-storage";

/// The type of an Office file that has macros, if nothing more is known about it.
const VBA_PROJECT: &str = "application/vnd.ms-office.vbaproject";

/// The names of the streams that hold macros in an OLE file, in UTF-16 as in its directory.
const VBA_STREAMS: [&[u8]; 2] = [b"_\0V\0B\0A\0_\0P\0R\0O\0J\0E\0C\0T\0", b"V\0B\0A\0\0\0"];

/// Detects the type of binary content.
fn detect_binary(content: &[u8]) -> Option<&'static str> {
    if let Some((_, media)) = MAGIC_NUMBERS.iter().find(|(beginning, _)| content.starts_with(beginning)) {
        return Some(media);
    }
    if content.starts_with(b"PK\x03\x04") || content.starts_with(b"PK\x05\x06") {
        return Some(archive::detect(content));
    }
    if content.starts_with(OLE) {
        return Some(detect_ole(content));
    }
    // ISO images have their magic number after the first 16 sectors.
    if content.get(0x8001..).is_some_and(|sector| sector.starts_with(b"CD001")) {
        return Some("application/x-iso9660-image");
    }
    infer::get(content).map(|detected| detected.mime_type()).filter(|media| *media != ASN1)
}

fn detect_ole(content: &[u8]) -> &'static str {
    if has_macros(content) {
        return VBA_PROJECT;
    }
    let office = ["application/msword", "application/vnd.ms-excel", "application/vnd.ms-powerpoint"];
    let detected = infer::get(content).map(|detected| detected.mime_type()).filter(|media| office.contains(media));
    detected.unwrap_or(OLE_STORAGE)
}

/// Whether the directory of an OLE file lists macros. If we cannot read the directory, another program still may, so
/// the whole file is searched for the stream names.
fn has_macros(content: &[u8]) -> bool {
    match cfb::CompoundFile::open(Cursor::new(content)) {
        Ok(file) => file.walk().any(|entry| is_macro_stream(entry.name())),
        Err(_) => VBA_STREAMS.iter().any(|stream| memmem::find(content, stream).is_some()),
    }
}

fn is_macro_stream(name: &str) -> bool {
    name.eq_ignore_ascii_case("vba") || name.to_ascii_uppercase().starts_with("_VBA_PROJECT")
}

/// Extensions of files that some system executes, or opens in an application that runs code in them, with the media
/// type that must be allowed for them.
const PROGRAM_EXTENSIONS: [(&str, &str); 34] = [
    ("application/hta", "hta"),
    ("application/java-archive", "jar jnlp war ear class"),
    ("application/msword", "doc dot wbk wiz"),
    ("application/onenote", "one onepkg"),
    ("application/vnd.android.package-archive", "apk aab xapk ipa"),
    ("application/vnd.microsoft.portable-executable", "exe com scr pif dll cpl sys drv ocx efi mui ax"),
    ("application/vnd.ms-excel", "xls xlt xlm xlw xla xll slk iqy dqy oqy rqy"),
    (XLSB, "xlsb"),
    (XLSM, "xlsm xltm xlam"),
    ("application/vnd.ms-htmlhelp", "chm hlp"),
    ("application/vnd.ms-powerpoint", "ppt pot pps ppa"),
    ("application/vnd.ms-powerpoint.presentation.macroenabled.12", "pptm potm ppam ppsm sldm"),
    ("application/vnd.ms-word.document.macroenabled.12", "docm dotm"),
    ("application/x-bat", "bat cmd btm"),
    ("application/x-httpd-php", "php php3 php4 php5 php7 phtml phar asp aspx jsp cgi"),
    ("application/x-iso9660-image", "iso img vhd vhdx udf dmg"),
    ("application/x-mach-binary", "app dylib scpt scptd applescript workflow action terminal mobileconfig"),
    ("application/x-ms-shortcut", "lnk scf theme themepack deskthemepack application gadget rdp"),
    ("application/x-msaccess", "accdb accde mdb mde ade adp"),
    ("application/x-msi", "msi msp mst msix msixbundle appx appxbundle appinstaller"),
    ("application/x-perl", "pl pm"),
    ("application/x-powershell", "ps1 ps1xml ps2 ps2xml psc1 psc2 psm1 psd1 msh msh1 msh2 cdxml"),
    ("application/x-python", "py pyc pyw pyz pyzw"),
    ("application/x-ruby", "rb lua tcl"),
    ("application/x-software-package", "cab diagcab deb rpm pkg mpkg appimage snap flatpak vsix xpi crx"),
    (
        "application/x-url-shortcut",
        "url website desktop webloc inetloc fileloc library-ms settingcontent-ms search-ms searchconnector-ms",
    ),
    ("application/x-windows-script", "wsf wsc wsh ws sct shb shs msc job xbap xaml vsto wsb proj csproj vbproj"),
    ("application/xhtml+xml", "xhtml xht xsl xslt"),
    ("image/svg+xml", "svg svgz"),
    ("text/html", "html htm shtml mht mhtml"),
    ("text/javascript", "js jse mjs cjs"),
    ("text/vbscript", "vbs vbe vb bas"),
    ("text/x-shellscript", "sh bash zsh csh ksh fish command tool run elf so"),
    // These change system settings when they are opened.
    ("text/x-ms-regedit", "reg inf ins isp"),
];

/// Extensions of text files whose type cannot be detected from the content.
const TEXT_EXTENSIONS: [(&str, &str); 6] = [
    ("csv", "text/csv"),
    ("tsv", "text/tab-separated-values"),
    ("json", "application/json"),
    ("md", "text/markdown"),
    ("css", "text/css"),
    ("eml", "message/rfc822"),
];

/// Types of data that no program runs when the file is opened, separated by spaces. A file of plain text with such a
/// type is allowed wherever `text/plain` is.
const TEXT_DATA_TYPES: &str = "application/sql application/x-sql text/sql text/x-sql \
    application/pem-certificate-chain application/pkcs10 application/pkix-cert application/pkix-crl \
    application/x-pem-file application/x-x509-ca-cert application/x-x509-user-cert \
    application/edi application/edi-consent application/edi-x12 application/edifact application/x-edi text/x-edi \
    application/vnd.zebra.zpl application/x-zpl application/zpl text/x-zpl x-application/zpl \
    application/jsonl application/toml application/x-ofx application/x-qif application/x-subrip \
    text/vtt text/x-bibtex text/x-rst";

/// Extensions of binary files whose type cannot be detected from the content.
const BINARY_EXTENSIONS: [(&str, &str); 6] = [
    ("key", "application/vnd.apple.keynote"),
    ("numbers", "application/vnd.apple.numbers"),
    ("p7m", "application/pkcs7-mime"),
    ("p7s", "application/pkcs7-signature"),
    ("pages", "application/vnd.apple.pages"),
    ("asice", "application/vnd.etsi.asic-e+zip"),
];

/// Extensions of OLE files whose content may not show their type. Those of newer Office documents are included, because
/// a password-protected one is stored as an OLE file.
const OLE_EXTENSIONS: [(&str, &str); 9] = [
    ("doc", "application/msword"),
    ("docx", DOCX),
    ("mpp", "application/vnd.ms-project"),
    ("msg", "application/vnd.ms-outlook"),
    ("ppt", "application/vnd.ms-powerpoint"),
    ("pptx", PPTX),
    ("vsd", "application/vnd.visio"),
    ("xls", "application/vnd.ms-excel"),
    ("xlsx", XLSX),
];

/// Extensions of common formats that have a signature, besides those of Office in [`OLE_EXTENSIONS`].
const SIGNATURE_EXTENSIONS: [(&str, &str); 20] = [
    ("bmp", "image/bmp"),
    ("gif", "image/gif"),
    ("gz", "application/gzip"),
    ("heic", "image/heif"),
    ("html", markup::HTML),
    ("ics", "text/calendar"),
    ("jpeg", "image/jpeg"),
    ("jpg", "image/jpeg"),
    ("ods", "application/vnd.oasis.opendocument.spreadsheet"),
    ("odt", "application/vnd.oasis.opendocument.text"),
    ("pdf", "application/pdf"),
    ("pkpass", "application/vnd.apple.pkpass"),
    ("png", "image/png"),
    ("svg", "image/svg+xml"),
    ("tif", "image/tiff"),
    ("tiff", "image/tiff"),
    ("vcf", "text/vcard"),
    ("webp", "image/webp"),
    ("xml", "application/xml"),
    ("zip", archive::ZIP),
];

/// Program extensions that are also top-level domains, as in the file name `Invoice shop.example.com`. Such a name is
/// allowed for a document (see `refused_extension`). `.pl` and `.sh` are domains too, but are not listed, because an
/// interpreter would run a text file with those extensions.
pub(super) const DOMAIN_EXTENSIONS: [&str; 2] = ["com", "app"];

/// The first bytes of PDF files, Office documents and images.
const DOCUMENT_MAGIC_NUMBERS: [&[u8]; 5] = [b"%PDF-", b"PK\x03\x04", b"\x89PNG", b"\xff\xd8\xff", b"GIF8"];

/// An extension that makes a file executable.
#[derive(Clone, Copy)]
pub(super) struct ProgramExtension {
    pub(super) extension: &'static str,
    /// The type that must be allowed for it.
    pub(super) media_type: &'static str,
}

/// Whether the default settings refuse the extension of this name. They allow documents that can have macros.
pub(super) fn is_program_name(filename: &str) -> bool {
    let defaults = AllowedTypes { all_but_programs: true, ..AllowedTypes::default() };
    program_extensions(filename).iter().any(|program| !defaults.covers(program.media_type))
}

/// The extensions of a name that make the file executable.
fn program_extensions(filename: &str) -> Vec<ProgramExtension> {
    // Windows ends a file name at a colon, and other systems do not. So each piece between colons is checked. A colon
    // with a space belongs to a title, as in `Vue.js: Certificate.pdf`.
    let name = filename.trim_end_matches(['.', ' ']).replace(": ", " ");
    let programs = name.split(':').filter_map(|name| {
        let actual = extension(name)?;
        PROGRAM_EXTENSIONS.iter().find_map(|&(media_type, extensions)| {
            let extension = extensions.split(' ').find(|known| *known == actual)?;
            Some(ProgramExtension { extension, media_type })
        })
    });
    programs.collect()
}

fn type_by_extension(types: &[(&str, &'static str)], filename: &str) -> Option<&'static str> {
    let extension = extension(filename)?;
    types.iter().find(|(known, _)| *known == extension).map(|(_, media)| *media)
}

/// The extension, in lower case. Windows drops dots and spaces at the end of a name: `a.exe.` and `a.exe ` are `a.exe`.
fn extension(name: &str) -> Option<String> {
    let name = name.trim_end_matches(|c: char| c == '.' || c.is_whitespace());
    let (_, extension) = name.rsplit_once('.')?;
    Some(extension.trim().to_ascii_lowercase())
}

/// Whether a file of this name and declared type may lack content: it is not known as a format that always has some,
/// such as PDF. The extension decides where it is known, since libraries guess the type of an empty file.
pub(super) fn may_be_empty(filename: &str, declared: &str) -> bool {
    let declared = registered(declared);
    match extension(filename).as_deref() {
        Some("csv" | "tsv" | "txt" | "log" | "md" | "html" | "json" | "jsonl" | "ndjson" | "sql") => true,
        Some(extension) if infer::is_supported(extension) => false,
        _ if declared.starts_with("text/") => true,
        _ if is_image(filename, declared) || type_by_extension(&BINARY_EXTENSIONS, filename).is_some() => false,
        _ => is_generic(declared) || !(infer::is_mime_supported(declared) || declared.starts_with("application/vnd.")),
    }
}

/// Whether the name or the declared type of a file is that of an image.
pub(super) fn is_image(filename: &str, declared: &str) -> bool {
    declared.starts_with("image/")
        || matches!(
            extension(filename).as_deref(),
            Some("png" | "jpg" | "jpeg" | "gif" | "webp" | "svg" | "heic" | "tiff")
        )
}

/// The declared type of a file, or else the type of its extension, if content of that type is always recognized.
pub(super) fn type_with_signature<'a>(filename: &str, declared: Option<&'a MediaType>) -> Option<&'a str> {
    let declared = declared.map(|media| registered(media.essence())).filter(|essence| !is_generic(essence));
    declared
        .or_else(|| type_by_extension(&SIGNATURE_EXTENSIONS, filename))
        .or_else(|| type_by_extension(&OLE_EXTENSIONS, filename))
        .filter(|essence| is_recognizable(essence))
}

/// Whether the content is recognized as a file of this type.
pub(super) fn has_signature(content: &[u8], essence: &str) -> bool {
    let detected @ Detected::Known(_) = detect(content) else { return false };
    let detected = resolve_type(detected, "", Some(essence), &AllowedTypes::all());
    detected == essence || opens_in_same_program(essence, detected)
}

/// Whether the content is text without the signature of any format.
pub(super) fn is_plain_text(content: &[u8]) -> bool {
    detect(content) == Detected::Text
}

/// The type of unrecognized binary content.
pub(super) const OCTET_STREAM: &str = "application/octet-stream";

/// The type of unrecognized text.
const PLAIN_TEXT: &str = "text/plain";

/// The result of checking a file's media type.
pub(super) struct MediaTypeCheck<'a> {
    /// The detected type. It is sent as Content-Type if the caller declared none.
    pub(super) detected: &'a str,
    /// Whether the detected type may be sent.
    pub(super) content_allowed: bool,
    /// The type that the settings must name for the content to pass.
    pub(super) needed: &'a str,
    /// Whether a mail client may open the file as an email.
    pub(super) is_email: bool,
    /// For an attached email or a ZIP archive, a description of its first part that may not be sent.
    pub(super) refused_part: Option<String>,
    /// The registered name of the declared type, unless that is generic.
    pub(super) declared: Option<&'a str>,
    /// Whether the declared type may be sent.
    pub(super) declared_allowed: bool,
    /// Whether a parameter of the declared type gives the file an executable name.
    pub(super) names_program: bool,
    /// The extension, if it makes the file executable and such files may not be sent.
    pub(super) refused_extension: Option<ProgramExtension>,
}

/// Checks a file by its content, its declared type and its name. If it is an email, also checks the files inside it.
pub(super) fn check<'a>(
    content: &[u8],
    filename: &str,
    declared: Option<&'a MediaType>,
    allowed: &AllowedTypes,
) -> MediaTypeCheck<'a> {
    let mut checked = check_without_opening(content, filename, declared, allowed);
    if checked.is_email && !allowed.all {
        checked.refused_part = first_refused_part(content, allowed);
    }
    checked
}

/// Like [`check`], but does not look into an email.
fn check_without_opening<'a>(
    content: &[u8],
    filename: &str,
    declared: Option<&'a MediaType>,
    allowed: &AllowedTypes,
) -> MediaTypeCheck<'a> {
    let declared_type = declared.map(|media| registered(media.essence())).filter(|essence| !is_generic(essence));
    let sniffed = match detect(content) {
        Detected::Known(markup::HTML) if !allowed.lists(markup::HTML) && is_markdown(content, filename) => {
            Detected::Text
        }
        other => other,
    };
    let detected = resolve_type(sniffed, filename, declared_type, allowed);
    let needed = resolve_type(sniffed, filename, declared_type, &AllowedTypes::all());
    let names_program = declared.is_some_and(|media| has_program_name(media, content, allowed));
    let declared =
        declared_type.map(|essence| if opens_in_same_program(essence, detected) { detected } else { essence });
    let is_text_data = sniffed == Detected::Text
        && allowed.covers(PLAIN_TEXT)
        && TEXT_DATA_TYPES.split(' ').any(|essence| declared == Some(essence));
    let is_archive_to_search =
        sniffed == Detected::Known(archive::ZIP) && allowed.all_but_programs && !allowed.lists(detected);
    let is_declared_email = opens_as_email(declared_type.unwrap_or_default(), filename);
    MediaTypeCheck {
        detected,
        is_email: detected == EMAIL_TYPE || (is_declared_email && !is_archive_to_search),
        content_allowed: allowed.covers(detected),
        needed,
        refused_part: if is_archive_to_search { first_program_in_archive(content, allowed) } else { None },
        declared,
        // A file can only be declared as an email if it is one.
        declared_allowed: is_text_data
            || declared
                .is_none_or(|essence| allowed.covers(essence) && (essence != EMAIL_TYPE || detected == EMAIL_TYPE)),
        names_program,
        refused_extension: refused_extension(filename, content, allowed),
    }
}

/// Checks a file whose type the settings need not allow, such as a signature. Plain text, emails and unrecognized data
/// pass as content. Other recognized types, and file names of programs, are checked as usual.
pub(super) fn check_exempt<'a>(
    content: &[u8],
    filename: &str,
    declared: Option<&'a MediaType>,
    allowed: &AllowedTypes,
) -> MediaTypeCheck<'a> {
    let declared = declared.filter(|declared| is_executable(declared.essence()));
    let mut checked = check(content, filename, declared, allowed);
    checked.content_allowed |= [OCTET_STREAM, PLAIN_TEXT, EMAIL_TYPE].contains(&checked.detected);
    checked
}

/// The extension of a file, if it makes the file executable and such files may not be sent.
pub(super) fn refused_extension(filename: &str, content: &[u8], allowed: &AllowedTypes) -> Option<ProgramExtension> {
    // DOS runs a `.com` file whatever its first bytes are. So harmless content is not enough to allow `setup.com`. The
    // name must also contain a space, as in `Invoice shop.example.com`. This does not stop a DOS program that imitates
    // both the name and the beginning of a document.
    let is_document = || filename.trim_matches(['.', ' ']).contains(' ') && begins_as_document(content);
    program_extensions(filename)
        .into_iter()
        .filter(|program| !(DOMAIN_EXTENSIONS.contains(&program.extension) && is_document()))
        .find(|ProgramExtension { extension, media_type }| {
            if ADD_IN_EXTENSIONS.contains(extension) { !allowed.lists(media_type) } else { !allowed.covers(media_type) }
        })
}

/// Describes the first file of a ZIP archive whose name is that of a program. Contents are not read.
fn first_program_in_archive(archive: &[u8], allowed: &AllowedTypes) -> Option<String> {
    let program = zip::find_in_names(archive, |name| refused_extension(name, b"", allowed))?;
    Some(format!("a file \".{}\"", program.extension))
}

fn begins_as_document(content: &[u8]) -> bool {
    DOCUMENT_MAGIC_NUMBERS.iter().any(|magic| content.starts_with(magic))
        || (str::from_utf8(content).is_ok() && read(content).is_some())
}

/// Whether a text that begins as HTML is Markdown in which nothing can run.
fn is_markdown(content: &[u8], filename: &str) -> bool {
    extension(filename).as_deref() == Some("md") && read(content).is_some_and(|text| markup::is_only_formatting(&text))
}

/// Whether a parameter of the type gives the file an executable name. Some mail clients use that name.
fn has_program_name(declared: &MediaType, content: &[u8], allowed: &AllowedTypes) -> bool {
    let mut names = declared.parameters().filter(|(name, _)| name.starts_with("name") || name.starts_with("filename"));
    names.any(|(_, value)| refused_extension(value, content, allowed).is_some())
}

/// Decides the file's type. If the content reveals no specific type, the declared type is used, or else the type of the
/// extension. Some types, such as PDF, are always recognized by their content. If such a type is declared and the
/// content does not show it, the declaration must be wrong and is ignored.
///
/// For binary content, a declared type or an extension counts only if the settings allow that type by name. For text,
/// the declared type counts if the settings allow it, or if it is executable.
fn resolve_type<'a>(detected: Detected, filename: &str, declared: Option<&'a str>, allowed: &AllowedTypes) -> &'a str {
    let declared_ole = declared.filter(|essence| OLE_EXTENSIONS.iter().any(|(_, media)| media == essence));
    let declared = declared.filter(|essence| !is_recognizable(essence));
    // The content cannot confirm a type that only the caller states, so the settings must allow it by name.
    let is_named = |essence: &&str| allowed.allows_by_name(essence);
    let stated_type = || declared.or_else(|| type_by_extension(&BINARY_EXTENSIONS, filename)).filter(is_named);
    match detected {
        Detected::Known(archive::ZIP) => {
            stated_type().filter(|essence| can_be_archive(essence)).unwrap_or(archive::ZIP)
        }
        Detected::Known(OLE_STORAGE) => declared_ole
            .or_else(|| type_by_extension(&OLE_EXTENSIONS, filename))
            .filter(is_named)
            .unwrap_or(OLE_STORAGE),
        Detected::Known(media) => registered(media),
        Detected::Text => {
            let declared = declared.filter(|essence| allowed.covers(essence) || is_executable(essence));
            declared.or_else(|| type_by_extension(&TEXT_EXTENSIONS, filename)).unwrap_or(PLAIN_TEXT)
        }
        Detected::Unknown => stated_type().unwrap_or(OCTET_STREAM),
    }
}

/// Whether a file of this type can be a ZIP archive. Many formats are, but no text format, email or PGP data is.
fn can_be_archive(essence: &str) -> bool {
    let is_text = essence.starts_with("text/") || essence.ends_with("json") || essence == "application/yaml";
    !is_text && essence != EMAIL_TYPE && !essence.starts_with("application/pgp-")
}

/// The type detected from the content alone, without the file name or the declared type.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Detected {
    Known(&'static str),
    Text,
    Unknown,
}

fn detect(content: &[u8]) -> Detected {
    // Look for a PDF first: it may consist only of text, and would then be taken for a text file. Some programs write
    // an empty line or a byte-order mark before `%PDF-`.
    let beginning = content.trim_prefix(b"\xef\xbb\xbf").trim_ascii_start();
    if beginning.strip_prefix(b"%PDF-").is_some_and(|version| version.first().is_some_and(u8::is_ascii_digit)) {
        return Detected::Known("application/pdf");
    }
    match read(content) {
        Some(text) => text::detect(&text).map_or(Detected::Text, Detected::Known),
        None => detect_binary(content).map_or(Detected::Unknown, Detected::Known),
    }
}

/// Whether content of this type is always recognized, so that unrecognized content cannot have it.
fn is_recognizable(essence: &str) -> bool {
    (infer::is_mime_supported(essence) && essence != ASN1)
        || text::RECOGNIZED_TYPES.contains(&essence)
        || archive::recognizes(essence)
}

#[cfg(test)]
mod tests;
