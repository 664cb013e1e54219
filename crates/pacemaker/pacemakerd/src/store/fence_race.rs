//! Persists the fence race state across a daemon restart. The file is below `/run`, because the state must not survive a
//! reboot.

use controller::FenceRace;
use xml::Document;

/// Version of the file format. A newer daemon reads the file after an in-place upgrade.
const FORMAT: &str = "1";

/// Reads the state saved by a previous daemon on this node.
pub fn parse(doc: &Document) -> Option<FenceRace> {
    let root = doc.root_element();
    let is_true = |name: &str| root.attr(name)?.parse::<bool>().ok();
    if root.attr("version") != Some(FORMAT) {
        return None;
    }
    Some(FenceRace {
        since_ms: root.attr("since")?.parse().ok()?,
        is_first: is_true("first")?,
        waits: is_true("waits")?,
        is_unplugged: is_true("unplugged").unwrap_or(false),
    })
}

/// The content of the file.
pub fn to_text(turns: FenceRace) -> String {
    let mut doc = Document::new("turns");
    let root = doc.root();
    let (since, first, waits) =
        (turns.since_ms.to_string(), turns.is_first.to_string(), turns.waits.to_string());
    for (name, value) in [("version", FORMAT), ("since", &since), ("first", &first), ("waits", &waits)] {
        doc.set_attr(root, name, value);
    }
    doc.set_attr(root, "unplugged", &turns.is_unplugged.to_string());
    doc.to_text()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_fence_race_survives_a_restart() {
        let race = FenceRace { since_ms: 12_345, is_first: false, waits: true, is_unplugged: true };
        let read = |text: &str| parse(&Document::parse(text).unwrap());
        assert_eq!(read(&to_text(race)), Some(race));
        assert_eq!(read(&to_text(race).replace("version=\"1\"", "version=\"2\"")), None, "a later format");
    }
}
