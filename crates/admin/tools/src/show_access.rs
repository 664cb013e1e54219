//! `cibadmin --show-access`: the CIB, annotated with a user's access to each element.

use std::io::IsTerminal;

use cib::acl::{Kind, Marks, Rights, User};
use xml::{Document, Element};

/// How access is marked.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Style {
    Color,
    Text,
    Namespace,
}

impl Style {
    /// The named style. The default is colour on a terminal and text elsewhere.
    pub(crate) fn of(name: Option<&str>) -> Result<Style, String> {
        match name {
            None | Some("auto") if std::io::stdout().is_terminal() => Ok(Style::Color),
            None | Some("auto" | "text") => Ok(Style::Text),
            Some("color") => Ok(Style::Color),
            Some("namespace") => Ok(Style::Namespace),
            Some(other) => {
                Err(format!("Invalid value '{other}' for --show-access: use auto, color, text or namespace"))
            }
        }
    }
}

/// The XML namespace prefix, the word in text output, and the terminal colour.
fn shown(kind: Kind) -> (&'static str, &'static str, &'static str) {
    match kind {
        Kind::Read => ("readable", "READABLE", "\u{1b}[34m"),
        Kind::Write => ("writable", "WRITABLE", "\u{1b}[32m"),
        Kind::Deny => ("denied", "~DENIED~", "\u{1b}[31m"),
    }
}

const NAMESPACE: &str = "http://clusterlabs.org/ns/pacemaker/access/";

struct Painter {
    style: Style,
    marks: Marks,
    out: String,
}

/// The CIB annotated for `user`, or `None` if ACLs do not apply to that user.
pub(crate) fn render(cib: &Document, user: &str, style: Style) -> Option<String> {
    let rights = Rights::of(cib, User::named(user))?;
    let mut painter = Painter { style, marks: rights.marks(cib), out: String::new() };
    painter.out.push_str(&format!("<!-- ACLs as evaluated for user {user} -->\n"));
    // Access is denied unless an ACL grants it.
    painter.element(cib.root_element(), 0, Kind::Deny);
    Some(painter.out)
}

impl Painter {
    fn element(&mut self, element: Element<'_>, level: usize, outer: Kind) {
        let mark = self.marks.get(&element.id()).copied();
        let (word, title, colour) = shown(mark.unwrap_or(outer));
        let pad = "  ".repeat(level);
        let (start, end) = if self.style == Style::Color { (colour, "\u{1b}[0m") } else { ("", "") };
        if self.style == Style::Text && mark.is_some() {
            let gap = if level > 0 { format!("{pad}\n") } else { String::new() };
            self.out.push_str(&format!("{gap}{pad}vvv---[ {title} ]---vvv\n"));
        }
        let prefix = match (self.style, mark) {
            (Style::Namespace, Some(_)) => format!("pcmk-access-{word}:"),
            _ => String::new(),
        };
        let mut head = format!("{pad}{start}<{prefix}{}", element.name());
        for (name, value) in element.attrs() {
            head.push_str(&format!(" {name}=\"{}\"", xml::escape_attribute(value)));
        }
        if self.style == Style::Namespace && level == 0 {
            for word in ["writable", "readable", "denied"] {
                head.push_str(&format!(" xmlns:pcmk-access-{word}=\"{NAMESPACE}{word}\""));
            }
        }
        self.out.push_str(&head);
        let mut inner = element.children().peekable();
        if inner.peek().is_none() {
            self.out.push_str(&format!("/>{end}\n"));
            return;
        }
        self.out.push_str(">\n");
        inner.for_each(|child| self.element(child, level + 1, mark.unwrap_or(outer)));
        self.out.push_str(&format!("{pad}{start}</{prefix}{}>{end}\n", element.name()));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const CIB: &str = "<cib><configuration><crm_config><cluster_property_set id='p'><nvpair id='e' name='enable-acl' \
                       value='true'/></cluster_property_set></crm_config><resources/><acls><acl_role id='r'>\
                       <acl_permission id='a' kind='read' xpath='/cib'/><acl_permission id='b' kind='write' \
                       xpath='/cib/configuration/resources'/></acl_role><acl_target id='tony'><role id='r'/></acl_target>\
                       </acls></configuration></cib>";

    /// The layout is that of upstream's transcript `access_render`.
    #[test]
    fn elements_with_an_acl_are_marked() {
        let cib = Document::parse(CIB).unwrap();
        let text = render(&cib, "tony", Style::Text).unwrap();
        assert!(
            text.starts_with("<!-- ACLs as evaluated for user tony -->\nvvv---[ READABLE ]---vvv\n<cib>\n")
        );
        assert!(
            text.contains("    \n    vvv---[ WRITABLE ]---vvv\n    <resources/>\n    <acls>\n"),
            "{text}"
        );
        let text = render(&cib, "tony", Style::Color).unwrap();
        assert!(text.contains("\u{1b}[32m<resources/>\u{1b}[0m"), "{text}");
        let text = render(&cib, "tony", Style::Namespace).unwrap();
        assert!(text.contains("<pcmk-access-writable:resources/>"), "{text}");
        assert!(render(&cib, "root", Style::Text).is_none());
    }
}
