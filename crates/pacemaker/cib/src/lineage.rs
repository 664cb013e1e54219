//! The earlier configurations that a copy of the CIB derives from, and their place in `cib.xml`.
//!
//! The version alone decides which copy wins. The lineage tells the losing node whether the winning copy builds on its
//! changes or discards them.

use base::CibError;
use pacemaker_wire::own::Value;
use pacemaker_wire::own::cib::Ancestors;
use xml::Document;

use crate::version::Version;

/// The digests of earlier configurations that absent nodes may still have, oldest first.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Lineage(pub(crate) Ancestors);

impl Lineage {
    /// The form used in messages and in `cib.xml`.
    pub fn to_text(&self) -> String {
        self.0.encode()
    }

    /// The text of an earlier release gives an empty lineage.
    pub fn parse(text: &str) -> Lineage {
        Lineage(Ancestors::decode(text).unwrap_or_default())
    }

    /// Records the configuration from which the present one derives.
    pub fn add(&mut self, ancestor: &Document) {
        let Ancestors(digests) = &mut self.0;
        if digests.len() == Ancestors::MAX {
            digests.remove(0);
        }
        digests.extend(digest_of(ancestor));
    }

    pub(crate) fn includes(&self, cib: &Document) -> bool {
        let Ancestors(digests) = &self.0;
        digest_of(cib).is_some_and(|digest| digests.contains(&digest))
    }
}

/// The digest includes the epochs, because a change that restores an earlier configuration can be discarded too.
fn digest_of(cib: &Document) -> Option<String> {
    let mut configuration = cib.extract(cib.child(cib.root(), "configuration")?);
    Version { num_updates: 0, ..Version::of(cib.root_element()) }.write(&mut configuration);
    Some(configuration.digest_on_disk())
}

/// Prefix of the trailer line in `cib.xml` that holds the lineage and a digest. Any other writer drops the line or
/// invalidates the digest, which discards the stale lineage.
const LINE: &str = "<!-- relevo 1 ";

/// Serializes the contents of `cib.xml`.
pub fn to_file(cib: &Document, lineage: &Lineage) -> String {
    let mut text = cib.to_pretty();
    if !text.ends_with('\n') {
        text.push('\n');
    }
    text.push_str(&format!("{LINE}{} digest={} -->\n", lineage.to_text(), cib.digest_on_disk()));
    text
}

/// Parses `cib.xml`. The lineage is `None` if another program modified the file.
///
/// # Errors
/// [`CibError::Corrupt`] if the file is not a CIB.
pub fn from_file(bytes: &[u8]) -> Result<(Document, Option<Lineage>), CibError> {
    let cib = Document::parse_bytes(bytes).map_err(|_| CibError::Corrupt)?;
    if cib.name(cib.root()) != "cib" {
        return Err(CibError::Corrupt);
    }
    let text = bytes.rsplit(|byte| *byte == b'\n').find(|line| !line.is_empty()).unwrap_or_default();
    let line = std::str::from_utf8(text).ok().and_then(|line| line.strip_prefix(LINE));
    let digest = line.and_then(|line| line.split_whitespace().find_map(|word| word.strip_prefix("digest=")));
    let lineage =
        line.filter(|_| digest.is_some_and(|digest| cib.has_digest_on_disk(digest))).map(Lineage::parse);
    Ok((cib, lineage))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_trailer_of_release_0_2_0_still_verifies_its_file() {
        let cib = crate::empty_cib();
        let trailer = format!(
            "<!-- relevo 1 known=1 term=7 promised=8 minor=1 made=1.31 digest={} -->",
            cib.digest_on_disk()
        );
        let text = format!("{}\n{trailer}\n", cib.to_pretty());
        assert_eq!(from_file(text.as_bytes()).unwrap().1, Some(Lineage::default()));
    }

    #[test]
    fn the_file_keeps_its_lineage_until_another_program_writes_it() {
        let cib = crate::empty_cib();
        let mut lineage = Lineage::default();
        lineage.add(&cib);
        let text = to_file(&cib, &lineage);
        assert!(text.starts_with("<cib "), "{text}");
        let (read, found) = from_file(text.as_bytes()).unwrap();
        assert_eq!((read.to_text(), found), (cib.to_text(), Some(lineage)));
        for changed in [cib.to_pretty(), text.replace("epoch=\"0\"", "epoch=\"9\"")] {
            assert_eq!(from_file(changed.as_bytes()).unwrap().1, None);
        }
        assert!(from_file(b"<cib epoch='9'>").is_err());
        assert!(from_file(b"<cab/>").is_err());
    }
}
