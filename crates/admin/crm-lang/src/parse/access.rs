//! ACL roles, and the users and groups that have them.

use xml::Document;

use super::words::{Parsed, Words, one_of};
use super::{description, set};
use crate::{Problem, shortcut};

const RIGHTS: &[&str] = &["read", "write", "deny"];

/// `<id> [description=<text>] {{read|write|deny} [$id=<id>] [description=<text>] <what>...}...`
pub(super) fn role(words: &mut Words<'_>, xml: &mut Document) -> Parsed {
    let root = xml.root();
    set(xml, "id", words.id()?);
    description(words, xml, root);
    while words.peek().is_some() {
        let right = words.keyword(RIGHTS).ok_or_else(|| words.error(Problem::OneOf(RIGHTS)))?;
        let id = words.option("$id").or_else(|| words.take(|word| word.strip_suffix(':')));
        let mut id = id.map(|id| words.valid_id(id)).transpose()?;
        let text = words.option("description");
        for subject in subjects(words)? {
            let permission = xml.append_with(root, "acl_permission", &[("kind", right)]);
            let given = [id.take().map(|id| ("id", id)), text.map(|text| ("description", text))];
            let subject = subject.iter().map(|(name, value)| (*name, value.as_str()));
            given
                .into_iter()
                .flatten()
                .chain(subject)
                .for_each(|(name, value)| xml.set_attr(permission, name, value));
        }
    }
    Ok(())
}

/// What a right applies to: the attributes of one permission for each XPath expression, reference and element type.
fn subjects(words: &mut Words<'_>) -> Parsed<Vec<Vec<(&'static str, String)>>> {
    const EXPECTED: Problem =
        Problem::Expected("xpath:<xpath>, ref:<id>, type:<element> [attr:<name>] or a shortcut");
    let (mut all, mut attribute) = (Vec::new(), None);
    while let Some(word) = words.take(|word| one_of(word, RIGHTS).is_none().then_some(word)) {
        let subject = match word.split_once(':').unwrap_or((word, "")) {
            ("xpath", xpath) if !xpath.is_empty() => ("xpath", xpath.into()),
            ("ref" | "reference", id) => ("reference", words.valid_id(id)?.into()),
            ("tag" | "type", element) if !element.is_empty() => ("object-type", element.into()),
            ("attr" | "attribute", name) if !name.is_empty() && attribute.is_none() => {
                attribute = Some(name);
                continue;
            }
            (name, _) => {
                let arguments: Vec<&str> = word.split(':').skip(1).collect();
                let xpath = shortcut::to_xpath(name, &arguments);
                ("xpath", xpath.ok_or_else(|| words.error_in_previous(EXPECTED))?)
            }
        };
        all.push(vec![subject]);
    }
    if let Some(attribute) = attribute {
        let typed = all.iter_mut().find(|subject| matches!(subject.first(), Some(("object-type", _))));
        let typed = typed.ok_or_else(|| {
            words.error_in_previous(Problem::Expected("type:<element> together with attr:"))
        })?;
        typed.push(("attribute", attribute.into()));
    }
    if all.is_empty() { Err(words.error(EXPECTED)) } else { Ok(all) }
}

/// `<user or group> <role>...`
pub(super) fn target(words: &mut Words<'_>, xml: &mut Document) -> Parsed {
    let is_user = xml.name(xml.root()) == "acl_target";
    set(xml, "id", if is_user { words.any("a user name")? } else { words.id()? });
    while words.peek().is_some() {
        xml.append_with(xml.root(), "role", &[("id", words.reference("a role")?)]);
    }
    Ok(())
}

/// `<user> role:<role>...`
pub(super) fn user(words: &mut Words<'_>, xml: &mut Document) -> Parsed {
    set(xml, "id", words.any("a user name")?);
    loop {
        if words.keyword(RIGHTS).is_some() {
            return Err(words.error_in_previous(Problem::UserRule));
        }
        let role = words.require("role:<role>", |word| word.strip_prefix("role:"))?;
        xml.append_with(xml.root(), "role", &[("id", words.valid_id(role)?)]);
        if words.peek().is_none() {
            return Ok(());
        }
    }
}
