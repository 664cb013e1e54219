//! The line that describes a ticket in `crm_ticket` and `pcs status`.

use base::is_true;
use base::iso8601::Zone;

/// The state of a ticket, ready for display.
#[derive(Debug)]
pub struct TicketState<'a> {
    pub id: &'a str,
    pub is_granted: bool,
    pub is_standby: bool,
    /// All attributes except the id, with times as dates.
    pub attributes: Vec<(&'a str, String)>,
}

impl<'a> TicketState<'a> {
    /// `attributes` are those of the `ticket_state` element.
    pub fn new(
        id: &'a str,
        attributes: impl IntoIterator<Item = (&'a str, &'a str)>,
        zone: Zone,
    ) -> TicketState<'a> {
        let shown = |(name, value): (&'a str, &str)| match (name, value.parse()) {
            ("last-granted" | "expires", Ok(epoch_s)) => (name, crate::time_text(epoch_s, zone)),
            _ => (name, value.to_string()),
        };
        let attributes: Vec<_> =
            attributes.into_iter().filter(|(name, _)| *name != "id").map(shown).collect();
        let is_set = |wanted: &str| attributes.iter().any(|(name, value)| *name == wanted && is_true(value));
        TicketState { id, is_granted: is_set("granted"), is_standby: is_set("standby"), attributes }
    }

    pub fn status(&self) -> &'static str {
        if self.is_granted { "granted" } else { "revoked" }
    }

    /// The id and the status, followed by all attributes or only by the time of the last grant.
    pub fn line(&self, with_details: bool) -> String {
        let start =
            format!("{}\t{}{}", self.id, self.status(), if self.is_standby { " [standby]" } else { "" });
        let last_granted = self.attributes.iter().find(|(name, _)| *name == "last-granted");
        if with_details && !self.attributes.is_empty() {
            let all: Vec<String> =
                self.attributes.iter().map(|(name, value)| format!("{name}={value}")).collect();
            format!("{start}{}\t({})", if last_granted.is_some() { " " } else { "" }, all.join(", "))
        } else if let Some((_, date)) = last_granted {
            format!("{start} last-granted=\"{date}\"")
        } else {
            start
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The formats are those of Pacemaker 3.0.
    #[test]
    fn tickets_are_listed_with_their_attributes_and_dates() {
        let line = |attributes: &[(&str, &str)], with_details| {
            TicketState::new("T", attributes.iter().copied(), Zone::Fixed(0)).line(with_details)
        };
        assert_eq!(line(&[("granted", "false")], true), "T\trevoked\t(granted=false)");
        assert_eq!(line(&[("standby", "true")], true), "T\trevoked [standby]\t(standby=true)");
        let granted = [("granted", "true"), ("last-granted", "1000000000")];
        assert_eq!(line(&granted, false), "T\tgranted last-granted=\"Sun Sep  9 01:46:40 2001\"");
        assert_eq!(
            line(&granted, true),
            "T\tgranted \t(granted=true, last-granted=Sun Sep  9 01:46:40 2001)"
        );
    }
}
