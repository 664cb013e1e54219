//! `pcsd --call`: answers one `/remote/` call from standard input. This is the server side of [`admin::remote::ssh`].

use admin::remote::ssh::{OPTION, Request, Response, TOKEN_CALL};

use crate::auth::access::SUPERUSER;
use crate::auth::tokens::Tokens;
use crate::auth::user::User;
use crate::http::answer::Answer;
use crate::node_calls::calls::{self, CallContext};
use crate::settings::Places;

/// Returns the exit status.
pub fn main() -> i32 {
    match answer() {
        Ok(Answer { code, text }) => {
            sys::outln!("{}", serde_json::json!(Response { status: code, body: text }));
            0
        }
        Err(error) => {
            sys::errln!("pcsd --{OPTION}: {error}");
            1
        }
    }
}

fn answer() -> std::io::Result<Answer> {
    // The parser's message is dropped, because it may quote a key from the request.
    let request: Request = serde_json::from_slice(&sys::file::read_stream(std::io::stdin())?)
        .map_err(|_| std::io::Error::other("invalid request"))?;
    // The call has only the privileges of this process, but it would run with the ACLs of the superuser.
    if sys::namespace::effective_uid() != 0 {
        return Ok(Answer::denied());
    }
    let (directory, user) =
        (Places::default().directory, User { name: SUPERUSER.into(), groups: Vec::new() });
    if request.name == TOKEN_CALL {
        let tokens = Tokens::new(&directory);
        let mut offered = request.fields.into_iter().map(|(_, token)| token);
        let valid = offered.find(|token| tokens.user(token).is_some());
        return valid.map_or_else(|| tokens.create(SUPERUSER), Ok).map(Answer::ok);
    }

    let context = CallContext { directory: &directory, user: &user, tls: None, jobs: None };
    let form = request.fields.into_iter().collect();
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let found = runtime.block_on(calls::call(&request.name, &form, &context));
    Ok(found.unwrap_or(Answer { code: 404, text: String::new() }))
}
