//! What the stages report about the configuration and the state.

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Level {
    /// A warning about the state of the cluster. It does not count against the configuration.
    Situation,
    /// A warning about the configuration.
    Warning,
    Error,
}

/// Identifies the messages that status displays report in their own way.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Topic {
    General,
    NoFenceDevices,
    FailedAction,
    FatalFailure,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Message {
    pub level: Level,
    pub topic: Topic,
    pub text: String,
}

/// The messages of one stage, oldest first.
#[derive(Debug, Clone, Default)]
pub struct Messages(Vec<Message>);

impl Messages {
    pub(crate) fn push(&mut self, level: Level, topic: Topic, text: impl Into<String>) {
        self.0.push(Message { level, topic, text: text.into() });
    }

    pub(crate) fn error(&mut self, text: impl Into<String>) {
        self.push(Level::Error, Topic::General, text);
    }

    pub(crate) fn warning(&mut self, text: impl Into<String>) {
        self.push(Level::Warning, Topic::General, text);
    }

    pub(crate) fn situation(&mut self, text: impl Into<String>) {
        self.push(Level::Situation, Topic::General, text);
    }

    pub fn iter(&self) -> std::slice::Iter<'_, Message> {
        self.0.iter()
    }
}
