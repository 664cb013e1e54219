//! A program in a pseudo-terminal, for tests that type like a user.

use std::fs::File;
use std::io::{Read, Write};
use std::process::{Child, Command};
use std::time::{Duration, Instant};

/// A step may start a cluster.
const TIMEOUT: Duration = Duration::from_secs(60);

/// The words that give a command its terminal as the controlling one, which Ctrl-C and ssh's password prompt need.
/// They also restore the signals that a background job or `nohup` ignores.
pub const IN_SESSION: [&str; 5] = ["env", "--default-signal", "setsid", "--wait", "--ctty"];

pub struct Session {
    child: Child,
    terminal: File,
    /// The output that no expectation has consumed yet.
    unread: String,
}

impl Session {
    pub fn start(mut command: Command) -> Session {
        let terminal = sys::pty::Terminal::open(120, 200).unwrap();
        let end = || terminal.program.try_clone().unwrap();
        let child = command
            .env("TERM", "xterm")
            .env_remove("NO_COLOR")
            .stdin(end())
            .stdout(end())
            .stderr(end())
            .spawn()
            .unwrap();
        Session { child, terminal: terminal.person.into(), unread: String::new() }
    }

    pub fn send(&mut self, keys: &str) -> &mut Session {
        self.terminal.write_all(keys.as_bytes()).unwrap();
        self
    }

    fn read(&mut self) {
        let mut buffer = [0; 4096];
        match self.terminal.read(&mut buffer) {
            Ok(length) if length > 0 => self.unread.push_str(&String::from_utf8_lossy(&buffer[..length])),
            _ => std::thread::sleep(Duration::from_millis(5)),
        }
    }

    /// Waits for a text, and consumes the output up to its end.
    pub fn expect(&mut self, text: &str) -> &mut Session {
        let start = Instant::now();
        loop {
            if let Some(at) = self.unread.find(text) {
                self.unread.drain(..at + text.len());
                return self;
            }
            assert!(start.elapsed() < TIMEOUT, "no {text:?} in {:?}", self.unread);
            self.read();
        }
    }

    /// Waits until the program has ended, and returns its exit status.
    pub fn finish(&mut self) -> Option<i32> {
        let start = Instant::now();
        loop {
            if let Some(status) = self.child.try_wait().unwrap() {
                return status.code();
            }
            assert!(start.elapsed() < TIMEOUT, "the program has not ended: {:?}", self.unread);
            self.read();
        }
    }
}

impl Drop for Session {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
