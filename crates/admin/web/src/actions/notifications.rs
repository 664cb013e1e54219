//! The actions on the targets of notifications.

use admin::notification::{Channel, Options};
use operations::Operation;
use privileges::Privilege;

use super::Argument::{Fixed, Flag, Named, NamedOptional, Required};
use super::fields::ID;
use super::{Action, Field, Input, Sequel, Values};

const LOGIN: &Field = &Field::new(
    "login",
    ("User at the mail server (optional)", "Usuario en el servidor de correo (opcional)"),
);
const SECRET: &Field = &Field::new("secret", ("Password of that user", "Contraseña de ese usuario"))
    .input(Input::Password)
    .masked(base::HIDDEN_VALUE);
const PROXY: &Field = &Field::new("proxy", ("Proxy (optional)", "Proxy (opcional)"));
const HEADER: &Field = &Field::new(
    "header",
    ("HTTP header, as NAME: VALUE (optional)", "Cabecera HTTP, como NOMBRE: VALOR (opcional)"),
)
.input(Input::Password)
.masked(base::HIDDEN_VALUE);
/// The command line takes a template from a file. It usually contains a key.
const TEMPLATE: &Field = &Field::new("template", ("JSON template (optional)", "Plantilla JSON (opcional)"))
    .hint(
        "Its strings may contain placeholders such as {{subject}}, {{text}}, {{action}} and {{id}}.",
        "Sus cadenas pueden contener marcadores como {{subject}}, {{text}}, {{action}} e {{id}}.",
    )
    .masked("FILE");
const CRITICAL: &Field = &Field::new(
    "critical",
    ("Send only outages, as for a pager", "Enviar solo las caídas, como para un busca"),
);
pub(crate) const UNTESTED: &Field =
    &Field::new("untested", ("Do not send a test message", "No enviar un mensaje de prueba"));
const RECIPIENT: &Field = &Field::new("recipient", ("Mail address", "Dirección de correo"));
const SENDER: &Field = &Field::new("sender", ("Sender (optional)", "Remitente (opcional)"));
pub(crate) const SERVER: &Field =
    &Field::new("server", ("Mail server (optional)", "Servidor de correo (opcional)")).hint(
        "smtp://HOST or smtps://HOST:PORT. Without it, every node needs sendmail.",
        "smtp://HOST o smtps://HOST:PUERTO. Sin él, cada nodo necesita sendmail.",
    );
/// Anyone who has the URL of a webhook can post to it.
const URL: &Field = &Field::new("url", ("URL of the webhook", "URL del webhook"))
    .hint(
        "It is treated as a secret: only its host is shown later.",
        "Se trata como un secreto: después solo se muestra su host.",
    )
    .masked(base::HIDDEN_VALUE);
const SCRIPT: &Field =
    &Field::new("script", ("Path of the script on every node", "Ruta del script en todos los nodos"));
const TARGET: &Field = &Field::new("target", ("Notification target", "Destino de las notificaciones"));
const MAIL_ID: &Field = &ID.preset("notify-mail");
const CHAT_ID: &Field = &ID.preset("notify-chat");
const WEBHOOK_ID: &Field = &ID.preset("notify-webhook");
const SCRIPT_ID: &Field = &ID.preset("notify-script");

actions! {
    pub static NOTIFY_MAIL: Action = Action::new(
        "notify-mail",
        ("Notify by mail", "Notificar por correo"),
        Privilege::Configure,
        &[
            Fixed("relevo notify add mail"),
            Required(RECIPIENT),
            NamedOptional("--from", SENDER),
            NamedOptional("--server", SERVER),
            NamedOptional("--user", LOGIN),
            NamedOptional("--password", SECRET),
            Named("--id", MAIL_ID),
            Flag("--critical-only", CRITICAL),
            Flag("--no-test", UNTESTED),
        ],
        |form| {
            let channel = Channel::Mail {
                to: form.text(RECIPIENT),
                from: form.optional(SENDER),
                server: form.optional(SERVER),
            };
            let options =
                Options { user: form.optional(LOGIN), password: form.optional(SECRET), ..Options::default() };
            notify(form, channel, options)
        },
    )
    .then(Sequel::Offer(test_if_untested));

    pub static NOTIFY_CHAT: Action = Action::new(
        "notify-chat",
        ("Notify a chat", "Notificar a un chat"),
        Privilege::Configure,
        &[
            Fixed("relevo notify add chat"),
            Required(URL),
            NamedOptional("--proxy", PROXY),
            Named("--id", CHAT_ID),
            Flag("--critical-only", CRITICAL),
            Flag("--no-test", UNTESTED),
        ],
        |form| {
            let options = Options { proxy: form.optional(PROXY), ..Options::default() };
            notify(form, Channel::Chat { url: form.text(URL) }, options)
        },
    )
    .then(Sequel::Offer(test_if_untested));

    pub static NOTIFY_WEBHOOK: Action = Action::new(
        "notify-webhook",
        ("Call a webhook", "Llamar a un webhook"),
        Privilege::Configure,
        &[
            Fixed("relevo notify add webhook"),
            Required(URL),
            NamedOptional("--template", TEMPLATE),
            NamedOptional("--header", HEADER),
            NamedOptional("--proxy", PROXY),
            Named("--id", WEBHOOK_ID),
            Flag("--critical-only", CRITICAL),
            Flag("--no-test", UNTESTED),
        ],
        |form| {
            let options = Options {
                proxy: form.optional(PROXY),
                template: form.optional(TEMPLATE),
                headers: form.optional(HEADER).into_iter().collect(),
                ..Options::default()
            };
            notify(form, Channel::Webhook { url: form.text(URL) }, options)
        },
    )
    .then(Sequel::Offer(test_if_untested));

    pub static NOTIFY_SCRIPT: Action = Action::new(
        "notify-script",
        ("Run a script", "Ejecutar un script"),
        Privilege::Configure,
        &[
            Fixed("relevo notify add script"),
            Required(SCRIPT),
            Named("--id", SCRIPT_ID),
            Flag("--critical-only", CRITICAL),
            Flag("--no-test", UNTESTED),
        ],
        |form| notify(form, Channel::Script { path: form.text(SCRIPT) }, Options::default()),
    )
    .then(Sequel::Offer(test_if_untested));

    pub static NOTIFY_TEST: Action = Action::new(
        "notify-test",
        ("Send test message", "Enviar mensaje de prueba"),
        Privilege::Configure,
        &[Fixed("relevo notify test"), Required(TARGET)],
        |form| Operation::TestNotification(form.text(TARGET)),
    )
    .about(TARGET);

    pub static NOTIFY_REMOVE: Action = Action::new(
        "notify-remove",
        ("Remove", "Quitar"),
        Privilege::Configure,
        &[Fixed("relevo notify remove"), Required(TARGET)],
        |form| Operation::RemoveNotification(form.text(TARGET)),
    )
    .about(TARGET)
    .dangerous();
}

fn notify(form: &Values<'_>, channel: Channel, options: Options) -> Operation {
    Operation::AddNotification {
        id: form.text(ID),
        channel,
        options: Box::new(Options { is_critical_only: form.has(CRITICAL), ..options }),
        is_tested: !form.has(UNTESTED),
    }
}

fn test_if_untested(form: &Values<'_>) -> Option<(&'static Action, String)> {
    if form.has(UNTESTED) { Some((&NOTIFY_TEST, form.optional(ID)?)) } else { None }
}
