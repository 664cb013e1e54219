//! Login sessions of the web UI.

use std::collections::HashMap;
use std::io;
use std::sync::Mutex;
use std::time::{Duration, Instant};

use sys::accounts::{self, Shadow};
use web::Flash;

/// The maximum number of sessions per user. The least recently used one is closed first.
const MAX_SESSIONS: usize = 1_000;

struct Session {
    user: String,
    /// The password at the login; `None` if it is not kept on this host.
    password: Option<Shadow>,
    used: Instant,
    /// The result of the last action, until a page has shown it.
    flash: Option<Flash>,
}

/// If the file becomes unreadable, the sessions of its accounts end.
fn password_of(user: &str) -> Option<Shadow> {
    accounts::shadow(user).ok().flatten()
}

/// The open sessions. They do not survive a restart.
pub struct Sessions {
    /// A session expires after being idle for this long.
    lifetime: Duration,
    table: Mutex<HashMap<String, Session>>,
}

impl Sessions {
    pub fn new(lifetime: Duration) -> Sessions {
        Sessions { lifetime, table: Mutex::default() }
    }

    /// Opens a session, and returns its secret.
    ///
    /// # Errors
    /// If the kernel cannot supply random bytes.
    pub fn open(&self, user: &str) -> io::Result<String> {
        let secret = crate::auth::tokens::random_text()?;
        if let Ok(mut table) = self.table.lock() {
            let own = || table.iter().filter(|(_, session)| session.user == user);
            if own().count() >= MAX_SESSIONS
                && let Some(oldest) =
                    own().min_by_key(|(_, session)| session.used).map(|(secret, _)| secret.clone())
            {
                table.remove(&oldest);
            }
            table.insert(
                secret.clone(),
                Session {
                    user: user.to_string(),
                    password: password_of(user),
                    used: Instant::now(),
                    flash: None,
                },
            );
        }
        Ok(secret)
    }

    /// The user of a session. The session ends here if that user's password has been changed or locked.
    pub fn user(&self, secret: &str) -> Option<String> {
        let mut table = self.table.lock().ok()?;
        table.retain(|_, session| session.used.elapsed() < self.lifetime);

        let session = table.get(secret)?;
        if session.password == password_of(&session.user) {
            return Some(session.user.clone());
        }
        table.remove(secret);
        None
    }

    /// Restarts the lifetime of a session.
    pub fn renew(&self, secret: &str) {
        if let Some(session) = self.table.lock().ok().as_mut().and_then(|table| table.get_mut(secret)) {
            session.used = Instant::now();
        }
    }

    /// Stores the result of an action for the next page.
    pub fn set_flash(&self, secret: &str, flash: Flash) {
        if let Some(session) = self.table.lock().ok().as_mut().and_then(|table| table.get_mut(secret)) {
            session.flash = Some(flash);
        }
    }

    /// Takes the stored result of an action.
    pub fn take_flash(&self, secret: &str) -> Option<Flash> {
        self.table.lock().ok()?.get_mut(secret)?.flash.take()
    }

    pub fn close(&self, secret: &str) {
        if let Ok(mut table) = self.table.lock() {
            table.remove(secret);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_renewing_extends_a_session() {
        let sessions = Sessions::new(Duration::from_secs(600));
        let secret = sessions.open("ana").unwrap();
        let used = || sessions.table.lock().unwrap()[&secret].used;
        let opened = used();
        std::thread::sleep(Duration::from_millis(2));
        assert_eq!((sessions.user(&secret).as_deref(), used()), (Some("ana"), opened));
        sessions.renew(&secret);
        assert!(used() > opened);
    }

    #[test]
    fn logins_of_one_user_end_no_session_of_another() {
        let sessions = Sessions::new(Duration::from_secs(600));
        let [other, own] = ["hacluster", "ana"].map(|user| sessions.open(user).unwrap());
        (0..MAX_SESSIONS).for_each(|_| drop(sessions.open("ana")));
        assert_eq!([other, own].map(|secret| sessions.user(&secret).is_some()), [true, false]);
    }
}
