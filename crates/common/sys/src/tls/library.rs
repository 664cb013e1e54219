//! The functions of GnuTLS that we call, loaded on first use.

use std::ffi::{CStr, c_char, c_int, c_uint, c_void};
use std::sync::OnceLock;

const FILE: &CStr = c"libgnutls.so.30";

/// A session, a certificate or a set of credentials.
pub(super) type Handle = *mut c_void;

#[repr(C)]
pub(super) struct Datum {
    pub data: *mut u8,
    pub size: c_uint,
}

type KeyCallback = extern "C" fn(Handle, *const c_char, *mut Datum) -> c_int;

macro_rules! functions {
    ($($name:ident($($parameter:ty),*) $(-> $result:ty)?;)*) => {
        /// Each field is the function `gnutls_<field>`.
        pub(super) struct Library {
            $(pub $name: unsafe extern "C" fn($($parameter),*) $(-> $result)?,)*
            pub malloc: Malloc,
        }

        impl Library {
            fn resolve(library: *mut c_void) -> Result<Library, String> {
                Ok(Library {
                    $($name: {
                        let address = symbol(library, concat!("gnutls_", stringify!($name), "\0"))?;
                        // SAFETY: the signature is that of gnutls.h, which is stable within the library's soname.
                        unsafe {
                            std::mem::transmute::<*mut c_void, unsafe extern "C" fn($($parameter),*) $(-> $result)?>(
                                address,
                            )
                        }
                    },)*
                    malloc: {
                        let address = symbol(library, "gnutls_malloc\0")?;
                        // SAFETY: this symbol is an initialised variable that holds a function pointer.
                        unsafe { *address.cast::<Malloc>() }
                    },
                })
            }
        }
    };
}

type Malloc = unsafe extern "C" fn(usize) -> *mut c_void;

functions! {
    init(*mut Handle, c_uint) -> c_int;
    deinit(Handle);
    set_default_priority(Handle) -> c_int;
    set_default_priority_append(Handle, *const c_char, *mut *const c_char, c_uint) -> c_int;
    priority_set_direct(Handle, *const c_char, *mut *const c_char) -> c_int;
    credentials_set(Handle, c_int, Handle) -> c_int;
    transport_set_int2(Handle, c_int, c_int);
    session_set_ptr(Handle, *mut c_void);
    session_get_ptr(Handle) -> *mut c_void;
    session_set_verify_cert(Handle, *const c_char, c_uint);
    session_get_verify_cert_status(Handle) -> c_uint;
    handshake_set_timeout(Handle, c_uint);
    handshake(Handle) -> c_int;
    record_send(Handle, *const u8, usize) -> isize;
    record_recv(Handle, *mut u8, usize) -> isize;
    record_get_direction(Handle) -> c_int;
    bye(Handle, c_int) -> c_int;
    alert_send_appropriate(Handle, c_int) -> c_int;
    alert_get(Handle) -> c_int;
    alert_get_name(c_int) -> *const c_char;
    error_is_fatal(c_int) -> c_int;
    strerror(c_int) -> *const c_char;
    psk_allocate_client_credentials(*mut Handle) -> c_int;
    psk_set_client_credentials(Handle, *const c_char, *const Datum, c_int) -> c_int;
    psk_free_client_credentials(Handle);
    psk_allocate_server_credentials(*mut Handle) -> c_int;
    psk_set_server_credentials_function(Handle, KeyCallback);
    psk_set_server_known_dh_params(Handle, c_int) -> c_int;
    psk_free_server_credentials(Handle);
    anon_allocate_client_credentials(*mut Handle) -> c_int;
    anon_free_client_credentials(Handle);
    anon_allocate_server_credentials(*mut Handle) -> c_int;
    anon_set_server_known_dh_params(Handle, c_int) -> c_int;
    anon_free_server_credentials(Handle);
    certificate_allocate_credentials(*mut Handle) -> c_int;
    certificate_set_x509_trust_file(Handle, *const c_char, c_int) -> c_int;
    certificate_set_x509_crl_file(Handle, *const c_char, c_int) -> c_int;
    certificate_set_x509_key_file(Handle, *const c_char, *const c_char, c_int) -> c_int;
    certificate_server_set_request(Handle, c_int);
    certificate_free_credentials(Handle);
    x509_crt_init(*mut Handle) -> c_int;
    x509_crt_import(Handle, *const Datum, c_int) -> c_int;
    x509_crt_get_expiration_time(Handle) -> libc::time_t;
    x509_crt_deinit(Handle);
}

/// `name` ends with NUL.
fn symbol(library: *mut c_void, name: &str) -> Result<*mut c_void, String> {
    // SAFETY: `library` came from dlopen and is never closed; the name is terminated.
    let address = unsafe { libc::dlsym(library, name.as_ptr().cast()) };
    if address.is_null() { Err(loader_error()) } else { Ok(address) }
}

fn loader_error() -> String {
    // SAFETY: dlerror returns null or a string that is valid until this thread's next call.
    unsafe { text(libc::dlerror()) }
}

/// # Safety
/// `pointer` is null or points to a terminated string.
pub(super) unsafe fn text(pointer: *const c_char) -> String {
    if pointer.is_null() {
        return "unknown error".into();
    }
    // SAFETY: the caller's promise.
    unsafe { CStr::from_ptr(pointer) }.to_string_lossy().trim_end_matches('.').to_string()
}

/// The library, or the loader's reason. A failure is not cached, so installing the library needs no restart.
pub(super) fn load() -> Result<&'static Library, String> {
    static LOADED: OnceLock<Library> = OnceLock::new();
    if let Some(library) = LOADED.get() {
        return Ok(library);
    }
    // SAFETY: the name is terminated. GnuTLS initialises itself when it is loaded.
    let handle = unsafe { libc::dlopen(FILE.as_ptr(), libc::RTLD_NOW | libc::RTLD_LOCAL) };
    if handle.is_null() {
        return Err(loader_error());
    }
    let library = Library::resolve(handle)?;
    Ok(LOADED.get_or_init(|| library))
}
