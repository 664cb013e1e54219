//! MD5 digests of XML, which Pacemaker compares between nodes and across restarts (see upstream `lib/common/digest.c`,
//! versions 1 and 2).

use md5::{Digest, Md5};

use crate::Document;
use crate::write::{Escapes, write_attribute};

/// Attributes whose differences between nodes are insignificant. They are excluded from a filtered digest.
const FILTERED: &[&str] =
    &["crm-debug-origin", "cib-last-written", "update-origin", "update-client", "update-user"];

const MD5_DIGITS: usize = 32;
/// All known escaping schemes for digest input, most likely first. [`Escapes::Xml`] was used by Relevo's first releases.
const KNOWN: [Escapes; 3] = [Escapes::Old, Escapes::New, Escapes::Xml];

/// MD5 as 32 hexadecimal digits.
pub fn md5_hex(bytes: &[u8]) -> String {
    // Hot path: the scheduler computes a digest for every active operation.
    let digit = |value: u8| char::from(if value < 10 { b'0' + value } else { b'a' + value - 10 });
    let mut text = String::with_capacity(MD5_DIGITS);
    for byte in Md5::digest(bytes) {
        text.push(digit(byte >> 4));
        text.push(digit(byte & 15));
    }
    text
}

/// Digest of an operation's parameters, which must be sorted by name. Equivalent to [`Document::digest_of_parameters`]
/// without building an element.
pub fn digest_of_pairs<'a>(pairs: impl IntoIterator<Item = (&'a str, &'a str)>) -> String {
    md5_hex(parameters_text(pairs, Escapes::Old).as_bytes())
}

/// The parameters of most operations fit in this many bytes.
const USUAL_PARAMETERS_BYTES: usize = 128;

/// The text that [`digest_of_pairs`] hashes.
pub fn parameters_text<'a>(pairs: impl IntoIterator<Item = (&'a str, &'a str)>, escapes: Escapes) -> String {
    let mut text = String::with_capacity(USUAL_PARAMETERS_BYTES);
    text.push_str(" <parameters");
    for (name, value) in pairs {
        write_attribute(name, value, escapes, &mut text);
    }
    text.push_str("/>\n");
    text
}

impl Document {
    /// The on-disk digest (version 1), computed over a space, the XML on one line, and a newline.
    pub fn digest_on_disk(&self) -> String {
        self.disk_digest_with(self.escapes())
    }

    /// Whether this is the file's digest as computed by any version of Pacemaker or Relevo.
    pub fn has_digest_on_disk(&self, digest: &str) -> bool {
        KNOWN.iter().any(|escapes| self.disk_digest_with(*escapes) == digest)
    }

    fn disk_digest_with(&self, escapes: Escapes) -> String {
        let mut text = String::from(" ");
        self.write_text(self.root(), &[], escapes, &mut text);
        text.push('\n');
        md5_hex(text.as_bytes())
    }

    /// The escaping scheme of the cluster's Pacemaker version.
    fn escapes(&self) -> Escapes {
        Escapes::of(self.attr(self.root(), "crm_feature_set").unwrap_or(""))
    }

    /// Digest of an operation's parameters: as [`Document::digest_on_disk`], attributes sorted.
    pub fn digest_of_parameters(&self) -> String {
        let mut sorted = self.clone();
        let mut at = Some(sorted.root());
        while let Some(node) = at {
            sorted.sort_attrs(node);
            at = sorted.next_in_order(sorted.root(), node);
        }
        sorted.digest_on_disk()
    }

    /// Digest that nodes compare (version 2): text on one line without the filtered attributes.
    pub fn digest_filtered(&self) -> String {
        self.filtered_digest_with(self.escapes())
    }

    /// Whether this is the document's digest as computed by any version of Pacemaker or Relevo.
    pub fn has_digest_filtered(&self, digest: &str) -> bool {
        KNOWN.iter().any(|escapes| self.filtered_digest_with(*escapes) == digest)
    }

    fn filtered_digest_with(&self, escapes: Escapes) -> String {
        let mut text = String::new();
        self.write_text(self.root(), FILTERED, escapes, &mut text);
        md5_hex(text.as_bytes())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The expected values are Pacemaker's `op-digest` for a start and a monitor.
    #[test]
    fn operation_digests_match_pacemaker() {
        let start = Document::parse("<parameters ip='172.31.0.100' cidr_netmask='16'/>").unwrap();
        assert_eq!(start.digest_of_parameters(), "f4ea98b11d53f473970260f9d538c6d4");
        let monitor = "<parameters ip='172.31.0.100' cidr_netmask='16' CRM_meta_timeout='20000'/>";
        let monitor = Document::parse(monitor).unwrap();
        assert_eq!(monitor.digest_of_parameters(), "a95de2197abb67b3aa5359eb59c2cf07");
    }

    const DIGESTS: [(&str, &str, &str); 6] = [
        ("Bob's", "223488a19220faa9e31fb265887d570c", "d677e47150a3d1541490a2f4cada6e50"),
        ("a&#9;b", "fe3d4e85834decce436149c30c0ce9a7", "2c631fc1a2d87dada1f0b0b11566ad5f"),
        ("a&#10;b&#13;c", "533423297644544e49beb372fd1a24f2", "1b4cc0581129440b953d866f2afb101d"),
        ("a&#127;b", "ee1e604e76dfc6b464f8d1ff08129f76", "e804a3b5cac9a49e8a2a6cc3e98ba591"),
        ("&lt;&gt;&amp;&quot;", "874f3ed80fe589cb6e8c96a84c257120", "944750903d9167e89c03820c833b55c4"),
        ("a'ü'&lt;", "3fce6ecfb49537e5d08e6da235e7243a", "a4f40f272e3ecd700d5c4af99fa8c1c7"),
    ];

    /// An apostrophe in a description must not make Pacemaker's files look corrupt to Relevo, or the reverse. The expected
    /// digests come from Debian's `cibadmin` 2.1.5 with `--md5-sum` and `--md5-sum-versioned`.
    #[test]
    fn digests_of_special_characters_match_pacemaker() {
        for (value, on_disk, filtered) in DIGESTS {
            let cib =
                Document::parse(&format!("<cib epoch='1' crm_feature_set='3.16.1'><a b=\"{value}\"/></cib>"));
            let cib = cib.unwrap();
            assert_eq!(
                (cib.digest_on_disk().as_str(), cib.digest_filtered().as_str()),
                (on_disk, filtered),
                "{value}"
            );
            assert!(cib.has_digest_on_disk(on_disk) && cib.has_digest_filtered(filtered));
        }
        let newer = Document::parse("<cib crm_feature_set='3.20.1' a=\"&#9;'&#10;ü'\"/>").unwrap();
        let text = "<cib crm_feature_set=\"3.20.1\" a=\"&#x09;'&#x0A;ü'\"/>";
        assert_eq!(newer.digest_filtered(), md5_hex(text.as_bytes()));
        let former = Document::parse("<cib a=\"it's\"/>").unwrap();
        assert!(former.has_digest_on_disk(&md5_hex(b" <cib a=\"it's\"/>\n")));
        assert!(!former.has_digest_on_disk(&md5_hex(b" <cib a=\"its\"/>\n")));
    }

    proptest::proptest! {
        #[test]
        fn pairs_have_the_digest_of_an_element_with_them(
            pairs in proptest::collection::btree_map("[a-zA-Z_-]{1,8}", ".{0,20}", 0..6),
        ) {
            let mut doc = Document::new("parameters");
            let root = doc.root();
            pairs.iter().for_each(|(name, value)| doc.set_attr(root, name, value));
            let pairs = pairs.iter().map(|(name, value)| (name.as_str(), value.as_str()));
            proptest::prop_assert_eq!(digest_of_pairs(pairs), doc.digest_of_parameters());
        }
    }

    #[test]
    fn origin_of_a_change_stays_out_of_the_filtered_digest() {
        let one =
            Document::parse("<cib epoch='1' update-user='root'><a crm-debug-origin='x'/></cib>").unwrap();
        let two = Document::parse("<cib epoch='1' update-user='hacluster'><a/></cib>").unwrap();
        assert_eq!(one.digest_filtered(), two.digest_filtered());
        assert_ne!(one.digest_on_disk(), two.digest_on_disk());
    }
}
