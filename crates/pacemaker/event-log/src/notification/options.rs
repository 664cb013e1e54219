//! The optional settings of a target.

use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Options {
    pub proxy: Option<String>,
    /// Each is `NAME: VALUE`.
    pub headers: Vec<String>,
    /// The body of a webhook: JSON with `{{NAME}}` in its strings.
    pub template: Option<String>,
    pub user: Option<String>,
    pub password: Option<String>,
    pub requires_starttls: bool,
    pub max_bytes: Option<usize>,
    /// Messages per hour.
    pub rate_limit: Option<u32>,
    pub is_critical_only: bool,
    /// Messages have the whole report instead of a few lines.
    pub has_report: bool,
}

fn header_name(number: usize) -> String {
    format!("secret_header_{number}")
}

impl Options {
    /// Reads the instance attributes of an alert.
    pub(super) fn read(value: impl Fn(&str) -> Option<String>) -> Options {
        Options {
            proxy: value("secret_proxy"),
            headers: (1..).map_while(|number| value(&header_name(number))).collect(),
            template: value("secret_template"),
            user: value("user"),
            password: value("password"),
            requires_starttls: value("starttls").is_some_and(|it| base::is_true(&it)),
            is_critical_only: value("critical_only").is_some_and(|it| base::is_true(&it)),
            has_report: value("report").is_some_and(|it| base::is_true(&it)),
            max_bytes: value("max_bytes").and_then(|it| it.parse().ok()),
            rate_limit: value("rate_limit").and_then(|it| it.parse().ok()),
        }
    }

    /// The instance attributes. Whatever may contain a credential has a name that every output treats as a password's.
    #[must_use]
    pub fn parameters(&self) -> Vec<(String, String)> {
        let single = [
            ("secret_proxy", self.proxy.clone()),
            ("secret_template", self.template.clone()),
            ("user", self.user.clone()),
            ("password", self.password.clone()),
            ("starttls", self.requires_starttls.then(|| "true".into())),
            ("critical_only", self.is_critical_only.then(|| "true".into())),
            ("report", self.has_report.then(|| "true".into())),
            ("max_bytes", self.max_bytes.map(|it| it.to_string())),
            ("rate_limit", self.rate_limit.map(|it| it.to_string())),
        ];
        let headers = (1..).map(header_name).zip(self.headers.iter().cloned());
        single
            .into_iter()
            .filter_map(|(name, value)| Some((name.to_string(), value?)))
            .chain(headers)
            .collect()
    }
}
