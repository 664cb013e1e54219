//! The transient attributes that count failures.

/// What a [`FailureAttribute`] holds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FailureValue {
    /// `fail-count-…`: a score.
    Count,
    /// `last-failure-…`: seconds since 1970.
    Time,
}

/// The parts of an attribute name such as `fail-count-web#monitor_10000`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FailureAttribute<'a> {
    pub holds: FailureValue,
    /// May include an instance number.
    pub resource: &'a str,
    /// The operation and its interval in milliseconds. The scheduler ignores an attribute without them.
    pub operation: Option<(&'a str, u64)>,
}

impl<'a> FailureAttribute<'a> {
    /// Returns `None` for the name of any other attribute.
    pub fn parse(name: &'a str) -> Option<FailureAttribute<'a>> {
        let (holds, rest) = match name.strip_prefix("fail-count-") {
            Some(rest) => (FailureValue::Count, rest),
            None => (FailureValue::Time, name.strip_prefix("last-failure-")?),
        };
        let (resource, operation) = rest.split_once('#').unwrap_or((rest, ""));
        let operation = operation.rsplit_once('_').filter(|(task, _)| !task.is_empty());
        let operation = operation.and_then(|(task, interval)| Some((task, interval.parse().ok()?)));
        Some(FailureAttribute { holds, resource, operation })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_split_into_resource_and_operation() {
        let parts =
            |name| FailureAttribute::parse(name).map(|parts| (parts.holds, parts.resource, parts.operation));
        assert_eq!(
            parts("fail-count-a_b:1#migrate_to_0"),
            Some((FailureValue::Count, "a_b:1", Some(("migrate_to", 0))))
        );
        assert_eq!(parts("last-failure-web"), Some((FailureValue::Time, "web", None)));
        assert_eq!(parts("master-web"), None);
    }
}
