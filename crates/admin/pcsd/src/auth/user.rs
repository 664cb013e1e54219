//! Authenticates users. Passwords are checked through PAM in a child process, and groups come from the system's name
//! services.

use std::io::Read;
use std::process::Stdio;
use std::time::Duration;

use tokio::io::AsyncWriteExt;

/// The PAM service, named as in upstream.
const PAM_SERVICE: &str = "pcsd";
/// Only members of this group may use the daemon.
const GROUP: &str = "haclient";
/// The maximum combined length of name and password, in bytes.
const MAX_CREDENTIALS: usize = 4_096;
/// The timeout for a PAM module that hangs.
const PAM_TIMEOUT: Duration = Duration::from_secs(20);
/// The option that makes `pcsd` run [`check_password_child`].
pub const CHECK_PASSWORD: &str = "check-password";

/// An authenticated user.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct User {
    pub name: String,
    pub groups: Vec<String>,
}

impl User {
    /// The user for requests that pcsd makes on its own behalf.
    pub fn superuser() -> User {
        User { name: crate::auth::access::SUPERUSER.into(), groups: vec!["haclient".into()] }
    }

    /// The value of `CIB_user_groups`, in which spaces separate the names. A name that contains white space is omitted,
    /// because the receiver would take its words for other groups.
    pub fn group_list(&self) -> String {
        let names = self.groups.iter().map(String::as_str);
        names.filter(|name| !name.contains(char::is_whitespace)).collect::<Vec<_>>().join(" ")
    }

    /// A user that another node has named with [`User::group_list`]. The omitted groups are looked up on this node, because
    /// an ACL may deny something to them.
    pub async fn forwarded(name: &str, group_list: &str) -> User {
        let mut groups = groups_of(name).await;
        groups.retain(|group| group.contains(char::is_whitespace));
        groups.extend(group_list.split_whitespace().map(str::to_owned));
        User { name: name.to_owned(), groups }
    }
}

/// A directory service may be slow, and must not block other connections.
pub async fn groups_of(user: &str) -> Vec<String> {
    let user = user.to_owned();
    tokio::task::spawn_blocking(move || sys::accounts::groups_of(&user)).await.unwrap_or_default()
}

/// Why a login is refused. The reason is logged, but not disclosed to the client.
#[derive(Debug, thiserror::Error)]
pub enum Refusal {
    #[error("bad username or password")]
    Password,
    #[error("not a member of the group {GROUP}; to add the user, run: usermod -a -G {GROUP} NAME")]
    Group,
    #[error("cannot verify passwords: {0}")]
    Check(#[from] std::io::Error),
    #[error("PAM did not respond within {} s", PAM_TIMEOUT.as_secs())]
    Late,
}

/// Authenticates a user by password.
///
/// # Errors
/// [`Refusal`].
pub async fn by_password(name: &str, password: &str) -> Result<User, Refusal> {
    let is_text = |text: &str| !text.contains('\0');
    if name.is_empty()
        || !is_text(name)
        || !is_text(password)
        || name.len() + password.len() > MAX_CREDENTIALS
    {
        return Err(Refusal::Password);
    }
    match tokio::time::timeout(PAM_TIMEOUT, ask_child(name, password)).await {
        Err(_) => Err(Refusal::Late),
        Ok(Err(error)) => Err(error.into()),
        Ok(Ok(false)) => Err(Refusal::Password),
        Ok(Ok(true)) => member(name).await,
    }
}

/// Looks up the current groups of an authenticated user.
///
/// # Errors
/// [`Refusal::Group`].
pub async fn member(name: &str) -> Result<User, Refusal> {
    let groups = groups_of(name).await;
    if groups.iter().any(|group| group == GROUP) {
        Ok(User { name: name.to_owned(), groups })
    } else {
        Err(Refusal::Group)
    }
}

/// PAM modules may block, crash or leak memory, so they run in a short-lived child process.
async fn ask_child(name: &str, password: &str) -> std::io::Result<bool> {
    let mut child = tokio::process::Command::new(sys::child::own_program())
        .args(["pcsd", &format!("--{CHECK_PASSWORD}")])
        .stdin(Stdio::piped())
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .kill_on_drop(true)
        .spawn()?;
    if let Some(mut input) = child.stdin.take() {
        input.write_all(format!("{name}\0{password}").as_bytes()).await?;
    }
    Ok(child.wait().await?.success())
}

/// The main function of that child. It reads name and password from standard input, and answers with its exit status.
pub fn check_password_child() -> i32 {
    let mut text = String::new();
    let read = std::io::stdin().take(MAX_CREDENTIALS as u64 + 1).read_to_string(&mut text);
    let Some((name, password)) = text.split_once('\0').filter(|_| read.is_ok()) else { return 2 };
    i32::from(sys::pam::check_password(PAM_SERVICE, name, password).is_err())
}
