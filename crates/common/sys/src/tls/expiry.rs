//! Certificates that are about to expire.

use std::ffi::c_uint;
use std::fmt;
use std::path::{Path, PathBuf};
use std::ptr::null_mut;

use super::library::{self, Datum, Library};
use super::{Certificates, X509_FMT_PEM};

/// How early an expiry is reported. Pacemaker uses the same period.
const WARNING_DAYS: i64 = 30;
const DAY_S: i64 = 86_400;
const PEM_BEGIN: &str = "-----BEGIN CERTIFICATE-----";

/// A certificate that has expired, or will within 30 days.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Expiry {
    pub file: PathBuf,
    /// Negative once it has expired.
    pub remaining_s: i64,
}

impl Expiry {
    /// Checks the first certificate of a PEM file. Returns `None` also if it cannot be read, which its user reports.
    pub fn of(file: &Path, now_s: i64) -> Option<Expiry> {
        Expiry::at(file, *ends_s(file).first()?, now_s)
    }

    fn at(file: &Path, end_s: i64, now_s: i64) -> Option<Expiry> {
        let remaining_s = end_s.saturating_sub(now_s);
        (remaining_s <= WARNING_DAYS * DAY_S).then(|| Expiry { file: file.into(), remaining_s })
    }
}

impl Certificates {
    /// The certificate and the CA, as far as they expire soon. During a rollover the file of the CA also has its successor,
    /// so the last of its certificates to expire counts.
    pub fn expiring(&self, now_s: i64) -> Vec<Expiry> {
        let last_s = ends_s(&self.authority).into_iter().max();
        let authority = last_s.and_then(|end_s| Expiry::at(&self.authority, end_s, now_s));
        Expiry::of(&self.certificate, now_s).into_iter().chain(authority).collect()
    }
}

impl fmt::Display for Expiry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the certificate {} ", self.file.display())?;
        match self.remaining_s.div_euclid(DAY_S) {
            ..0 => f.write_str("has expired"),
            0 => f.write_str("expires within a day"),
            1 => f.write_str("expires in 1 day"),
            days => write!(f, "expires in {days} days"),
        }
    }
}

/// When each certificate of a PEM file expires, in seconds since 1970.
fn ends_s(file: &Path) -> Vec<i64> {
    let Ok(bytes) = std::fs::read(file) else { return Vec::new() };
    let Ok(library) = library::load() else { return Vec::new() };
    let text = String::from_utf8_lossy(&bytes);
    text.match_indices(PEM_BEGIN).filter_map(|(at, _)| end_s(library, &text[at..])).collect()
}

/// When the certificate at the start of the text expires.
fn end_s(library: &Library, pem: &str) -> Option<i64> {
    let data = Datum { data: pem.as_ptr().cast_mut(), size: c_uint::try_from(pem.len()).ok()? };
    let mut handle = null_mut();
    // SAFETY: GnuTLS only reads the text, and the handle is used only between its initialisation and its release.
    unsafe {
        if (library.x509_crt_init)(&mut handle) < 0 {
            return None;
        }
        let is_read = (library.x509_crt_import)(handle, &data, X509_FMT_PEM) >= 0;
        let end = is_read.then(|| (library.x509_crt_get_expiration_time)(handle));
        (library.x509_crt_deinit)(handle);
        #[allow(clippy::useless_conversion, reason = "time_t has 32 bits on some systems")]
        end.filter(|end| *end >= 0).map(i64::from)
    }
}
