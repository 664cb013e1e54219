//! Converts a file's bytes to text: decompresses them, then decodes them according to the byte-order mark or the XML
//! declaration (XML 1.0, appendix F).

use std::borrow::Cow;
use std::io::Read;

use base::MAX_STREAM_BYTES;
use encoding_rs::{Encoding, UTF_8, UTF_16BE, UTF_16LE};
use lzma_rust2::XzReader;
use yore::{CodePage, code_pages};

use crate::XmlError;

/// Number of leading bytes searched for the encoding declaration.
const DECLARATION_BYTES: usize = 200;

/// Magic numbers of compression formats that neither Relevo nor upstream supports.
const UNKNOWN_PACKERS: &[(&[u8], &str)] = &[(b"\x28\xb5\x2f\xfd", "zstd"), (b"PK\x03\x04", "zip")];

/// Memory limit for xz decompression, in KiB. `xz -9` needs 64 MiB, but a corrupt file may request any amount.
const MAX_XZ_MEMORY_KIB: u32 = 256 << 10;

/// PC console code pages, which console editors still write. They are not among the web encodings.
const CODE_PAGES: &[(&str, &dyn CodePage)] = &[
    ("437", &code_pages::CP437),
    ("737", &code_pages::CP737),
    ("850", &code_pages::CP850),
    ("852", &code_pages::CP852),
    ("855", &code_pages::CP855),
    ("857", &code_pages::CP857),
    ("860", &code_pages::CP860),
    ("861", &code_pages::CP861),
    ("862", &code_pages::CP862),
    ("863", &code_pages::CP863),
    ("864", &code_pages::CP864),
    ("865", &code_pages::CP865),
    ("869", &code_pages::CP869),
];

/// Whether a file is compressed in a supported format (bzip2, gzip, xz).
pub fn is_packed(bytes: &[u8]) -> bool {
    is_bzip2(bytes) || is_gzip(bytes) || is_xz(bytes)
}

fn is_bzip2(bytes: &[u8]) -> bool {
    bytes.starts_with(b"BZh") && bytes.get(3).is_some_and(u8::is_ascii_digit)
}

fn is_gzip(bytes: &[u8]) -> bool {
    bytes.starts_with(b"\x1f\x8b")
}

fn is_xz(bytes: &[u8]) -> bool {
    bytes.starts_with(b"\xfd7zXZ\0")
}

/// The file's bytes, decompressed if necessary.
///
/// # Errors
/// If the data is corrupt, too large, or compressed in an unsupported format.
pub(super) fn unpacked(bytes: &[u8]) -> Result<Cow<'_, [u8]>, XmlError> {
    if is_bzip2(bytes) {
        return drain(bzip2::read::MultiBzDecoder::new(bytes), "bzip2").map(Cow::Owned);
    }
    if is_gzip(bytes) {
        return drain(flate2::read::MultiGzDecoder::new(bytes), "gzip").map(Cow::Owned);
    }
    if is_xz(bytes) {
        return drain(XzReader::new_mem_limit(bytes, true, MAX_XZ_MEMORY_KIB), "xz").map(Cow::Owned);
    }
    match UNKNOWN_PACKERS.iter().find(|(start, _)| bytes.starts_with(start)) {
        Some((_, packer)) => {
            Err(XmlError::Form(format!("the file is compressed with {packer}: decompress it first")))
        }
        None => Ok(Cow::Borrowed(bytes)),
    }
}

fn drain(packed: impl Read, packer: &str) -> Result<Vec<u8>, XmlError> {
    let mut out = Vec::new();
    let limit = MAX_STREAM_BYTES as u64 + 1;
    packed
        .take(limit)
        .read_to_end(&mut out)
        .map_err(|error| XmlError::Form(format!("the file's {packer} data is corrupt: {error}")))?;
    if out.len() > MAX_STREAM_BYTES { Err(XmlError::TooLargeDecompressed) } else { Ok(out) }
}

/// A file's character encoding.
enum Written {
    /// One of the encodings that web browsers support.
    Web(&'static Encoding),
    Page(&'static dyn CodePage),
    /// Four bytes per character.
    Wide(fn([u8; 4]) -> u32),
}

/// The text, without a byte-order mark.
///
/// # Errors
/// If the encoding is unknown, or the bytes are not valid in it.
pub(super) fn text(bytes: &[u8]) -> Result<Cow<'_, str>, XmlError> {
    let (written, rest) = match (wide(bytes), Encoding::for_bom(bytes)) {
        (Some(order), _) => (Written::Wide(order), bytes),
        (None, Some((encoding, length))) => (Written::Web(encoding), bytes.get(length..).unwrap_or_default()),
        (None, None) => (without_mark(bytes)?, bytes),
    };
    let (text, name) = match written {
        Written::Web(encoding) if encoding == UTF_8 => return utf_8(rest),
        Written::Web(encoding) => {
            (encoding.decode_without_bom_handling_and_without_replacement(rest), encoding.name())
        }
        Written::Page(page) => (page.decode(rest).ok(), "the declared code page"),
        Written::Wide(order) => (from_wide(rest, order).map(Cow::Owned), "UTF-32"),
    };
    text.ok_or_else(|| {
        XmlError::Form(format!(
            "the file is declared as {name} but contains bytes that are invalid in that encoding"
        ))
    })
}

fn utf_8(bytes: &[u8]) -> Result<Cow<'_, str>, XmlError> {
    std::str::from_utf8(bytes).map(Cow::Borrowed).map_err(|error| XmlError::Malformed {
        position: error.valid_up_to() as u64,
        message: "invalid UTF-8. If the file uses another encoding, declare it in the first line: <?xml \
             version=\"1.0\" encoding=\"ISO-8859-1\"?>"
            .into(),
    })
}

/// Detects UTF-32 and its byte order from a leading byte-order mark or tag. The UTF-32 mark starts with the UTF-16 mark.
fn wide(bytes: &[u8]) -> Option<fn([u8; 4]) -> u32> {
    match bytes.first_chunk()? {
        b"\xff\xfe\0\0" | b"<\0\0\0" => Some(u32::from_le_bytes),
        b"\0\0\xfe\xff" | b"\0\0\0<" => Some(u32::from_be_bytes),
        _ => None,
    }
}

fn from_wide(bytes: &[u8], order: fn([u8; 4]) -> u32) -> Option<String> {
    let (letters, []) = bytes.as_chunks::<4>() else { return None };
    let text = letters.iter().map(|letter| char::from_u32(order(*letter))).collect::<Option<String>>()?;
    Some(text.strip_prefix('\u{feff}').map(str::to_string).unwrap_or(text))
}

/// The encoding of a text without a byte-order mark.
fn without_mark(bytes: &[u8]) -> Result<Written, XmlError> {
    match bytes {
        [b'<', 0, ..] => return Ok(Written::Web(UTF_16LE)),
        [0, b'<', ..] => return Ok(Written::Web(UTF_16BE)),
        // "<?xm" in EBCDIC.
        [0x4c, 0x6f, 0xa7, 0x94, ..] => {
            return Err(XmlError::Form("the file is in EBCDIC: save it as UTF-8".into()));
        }
        _ => {}
    }
    let Some(label) = declared(bytes) else { return Ok(Written::Web(UTF_8)) };
    if let Some(page) = code_page(label) {
        return Ok(Written::Page(page));
    }
    let Some(encoding) = Encoding::for_label(label) else {
        let label = String::from_utf8_lossy(label);
        return Err(XmlError::Form(format!("the encoding '{label}' is unknown: save the file as UTF-8")));
    };
    // If the declaration was readable as single bytes, the file is not UTF-16: it was converted without updating the
    // declaration. Also, the web standard maps ASCII to windows-1252, but a file declared as ASCII must be ASCII.
    let is_ascii = label.eq_ignore_ascii_case(b"us-ascii") || label.eq_ignore_ascii_case(b"ascii");
    let is_wide = encoding == UTF_16LE || encoding == UTF_16BE;
    Ok(Written::Web(if is_ascii || is_wide { UTF_8 } else { encoding }))
}

/// The code page of a name such as `IBM850`, `cp850` or `850`.
fn code_page(label: &[u8]) -> Option<&'static dyn CodePage> {
    let label = str::from_utf8(label).ok()?.to_ascii_lowercase();
    let number = ["ibm", "cp"].iter().find_map(|word| label.strip_prefix(word)).unwrap_or(&label);
    CODE_PAGES.iter().find(|(known, _)| *known == number).map(|(_, page)| *page)
}

/// The encoding named in the XML declaration.
fn declared(bytes: &[u8]) -> Option<&[u8]> {
    let start = bytes.iter().position(|byte| !byte.is_ascii_whitespace())?;
    let head = bytes.get(start..)?;
    let head = head.get(..DECLARATION_BYTES).unwrap_or(head).strip_prefix(b"<?xml")?;
    let end = head.windows(2).position(|pair| pair == b"?>")?;
    let head = head.get(..end)?;
    let at = head.windows(8).position(|word| word == b"encoding")?;
    let value = head.get(at + 8..)?.trim_ascii_start().strip_prefix(b"=")?.trim_ascii_start();
    let (quote, value) = value.split_first()?;
    let length = value.iter().position(|byte| byte == quote)?;
    value.get(..length)
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use crate::{Document, XmlError};

    /// A name with characters that differ between encodings.
    const NAME: &str = "Jos\u{e9} M\u{fc}ller";

    fn name(bytes: &[u8]) -> Result<String, XmlError> {
        Document::parse_bytes(bytes).map(|doc| doc.attr(doc.root(), "n").unwrap_or_default().to_string())
    }

    fn wide(text: &str, unit: fn(u16) -> [u8; 2]) -> Vec<u8> {
        text.encode_utf16().flat_map(unit).collect()
    }

    #[test]
    fn the_first_line_names_the_encoding() {
        for label in ["ISO-8859-1", "windows-1252", "iso-8859-15", "latin1"] {
            let head = format!("<?xml version=\"1.0\" encoding=\"{label}\" standalone='yes'?>\n<cib n=\"Jos");
            let bytes = [head.as_bytes(), b"\xe9 M\xfcller\"/>"].concat();
            assert_eq!(name(&bytes).unwrap(), NAME, "{label}");
        }
        // The name as encoded by Python's "cp850" and "cp852" codecs.
        for label in ["IBM850", "cp852", "437"] {
            let head = format!("<?xml version='1.0' encoding='{label}'?><cib n='Jos");
            assert_eq!(name(&[head.as_bytes(), b"\x82 M\x81ller'/>"].concat()).unwrap(), NAME, "{label}");
        }
        let euro = b"<?xml version='1.0' encoding='windows-1252'?><cib n='\x80'/>";
        assert_eq!(name(euro).unwrap(), "\u{20ac}");
    }

    #[test]
    fn byte_order_mark_takes_precedence() {
        let text = format!("<?xml version=\"1.0\" encoding=\"UTF-16\"?><cib n=\"{NAME}\"/>");
        let marked = format!("\u{feff}{text}");
        for unit in [u16::to_le_bytes, u16::to_be_bytes] {
            assert_eq!(name(&wide(&marked, unit)).unwrap(), NAME);
            assert_eq!(name(&wide(&text, unit)).unwrap(), NAME);
        }
        for order in [u32::to_le_bytes, u32::to_be_bytes] {
            let four = |text: &str| text.chars().flat_map(|letter| order(letter.into())).collect::<Vec<u8>>();
            assert_eq!(name(&four(&marked)).unwrap(), NAME);
            assert_eq!(name(&four(&text)).unwrap(), NAME);
        }
        assert_eq!(name(marked.as_bytes()).unwrap(), NAME);
        assert_eq!(name(text.as_bytes()).unwrap(), NAME);
    }

    #[test]
    fn undecodable_input_is_rejected_with_the_reason() {
        let cases: &[(&[u8], &str)] = &[
            (b"<cib n='\xe9'/>", "encoding=\"ISO-8859-1\""),
            (b"<?xml version='1.0' encoding='ascii'?><cib n='\xe9'/>", "invalid UTF-8"),
            (b"<?xml version='1.0' encoding='klingon'?><cib/>", "'klingon' is unknown"),
            (b"<?xml version='1.0' encoding='shift_jis'?><cib n='\xff'/>", "Shift_JIS"),
            (b"\xff\xfe\0\0<\0\0\0/", "UTF-32"),
            (b"<\0\0\0\xff\xff\xff\xff", "UTF-32"),
            (b"\x4c\x6f\xa7\x94\x93", "EBCDIC"),
            (b"<?xml version='1.0' encoding='cp857'?><cib n='\xe7'/>", "code page"),
            (b"\xfd7zXZ\0\0", "xz data is corrupt"),
            (b"PK\x03\x04", "decompress it first"),
            (b"BZh9rubbish", "corrupt"),
        ];
        for (bytes, words) in cases {
            let error = name(bytes).unwrap_err().to_string();
            assert!(error.contains(words), "{error}");
        }
    }

    #[test]
    fn compressed_files_are_decompressed() {
        let text = format!("<cib n=\"{NAME}\"/>");
        let mut gzip = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
        gzip.write_all(text.as_bytes()).unwrap();
        let mut bzip2 = bzip2::write::BzEncoder::new(Vec::new(), bzip2::Compression::fast());
        bzip2.write_all(text.as_bytes()).unwrap();
        let xz = include_bytes!("../../tests/name.xml.xz");
        for packed in [gzip.finish().unwrap(), bzip2.finish().unwrap(), xz.to_vec()] {
            assert!(crate::is_packed(&packed));
            assert_eq!(name(&packed).unwrap(), NAME);
        }
    }

    #[test]
    fn decompression_stops_at_the_limit() {
        let error = super::drain(std::io::repeat(b' '), "gzip").unwrap_err();
        assert!(error.to_string().contains("limit of 128 MiB"), "{error}");
    }
}
