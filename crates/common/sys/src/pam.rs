//! Checking a password with PAM. Modules may block, keep memory and start threads: call this in a process that ends
//! afterwards.

use std::ffi::{CString, c_char, c_int, c_void};

const PAM_SUCCESS: c_int = 0;
const PAM_BUF_ERR: c_int = 5;
const PAM_DISALLOW_NULL_AUTHTOK: c_int = 1;
const PAM_PROMPT_ECHO_OFF: c_int = 1;

#[repr(C)]
struct Message {
    style: c_int,
    text: *const c_char,
}

#[repr(C)]
struct Response {
    text: *mut c_char,
    code: c_int,
}

type Converse = extern "C" fn(c_int, *const *const Message, *mut *mut Response, *mut c_void) -> c_int;

#[repr(C)]
struct Conversation {
    converse: Converse,
    data: *mut c_void,
}

// Link by the library's full name, which exists on every system with PAM. The short name would require PAM's development
// package.
#[link(name = "libpam.so.0", kind = "dylib", modifiers = "+verbatim")]
unsafe extern "C" {
    fn pam_start(
        service: *const c_char,
        user: *const c_char,
        conversation: *const Conversation,
        handle: *mut *mut c_void,
    ) -> c_int;
    fn pam_authenticate(handle: *mut c_void, flags: c_int) -> c_int;
    fn pam_acct_mgmt(handle: *mut c_void, flags: c_int) -> c_int;
    fn pam_end(handle: *mut c_void, status: c_int) -> c_int;
}

/// Why authentication failed.
#[derive(Debug, thiserror::Error, PartialEq, Eq)]
pub enum PamError {
    #[error("a name or password with a NUL byte")]
    Nul,
    #[error("PAM error (status {0}): see pam(3) and the system log")]
    Refused(i32),
}

/// Answers every hidden prompt with the password that `data` points to.
extern "C" fn answer(
    count: c_int,
    messages: *const *const Message,
    responses: *mut *mut Response,
    data: *mut c_void,
) -> c_int {
    let Ok(count) = usize::try_from(count) else { return PAM_BUF_ERR };
    // SAFETY: PAM frees the array and its texts with free(3), so they come from calloc and strdup. `messages` holds
    // `count` valid pointers, and `data` is the password given to pam_start.
    unsafe {
        let answers = libc::calloc(count.max(1), size_of::<Response>()).cast::<Response>();
        if answers.is_null() {
            return PAM_BUF_ERR;
        }
        for index in 0..count {
            let message = *messages.add(index);
            if !message.is_null() && (*message).style == PAM_PROMPT_ECHO_OFF {
                (*answers.add(index)).text = libc::strdup(data.cast::<c_char>());
            }
        }
        *responses = answers;
    }
    PAM_SUCCESS
}

/// Whether the password is the user's and the account may be used now. An account without a password is refused.
///
/// # Errors
/// Any PAM result other than success.
pub fn check_password(service: &str, user: &str, password: &str) -> Result<(), PamError> {
    let text = |text: &str| CString::new(text).map_err(|_| PamError::Nul);
    let (service, user, password) = (text(service)?, text(user)?, text(password)?);
    let conversation = Conversation { converse: answer, data: password.as_ptr().cast_mut().cast() };
    let mut handle = std::ptr::null_mut();
    // SAFETY: the conversation and the texts outlive the session, which ends in this block.
    let status = unsafe {
        let mut status = pam_start(service.as_ptr(), user.as_ptr(), &conversation, &mut handle);
        if status == PAM_SUCCESS {
            status = pam_authenticate(handle, PAM_DISALLOW_NULL_AUTHTOK);
        }
        if status == PAM_SUCCESS {
            status = pam_acct_mgmt(handle, PAM_DISALLOW_NULL_AUTHTOK);
        }
        if !handle.is_null() {
            pam_end(handle, status);
        }
        status
    };
    if status == PAM_SUCCESS { Ok(()) } else { Err(PamError::Refused(status)) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn wrong_password_is_rejected() {
        let refused = check_password("login", "no-such-user", "wrong");
        assert!(matches!(refused, Err(PamError::Refused(_))), "{refused:?}");
        assert_eq!(check_password("login", "root\0x", "wrong"), Err(PamError::Nul));
    }
}
