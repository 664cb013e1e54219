//! TLS key types that upstream's pcsd serves with and that rustls's `ring` provider does not offer: ECDSA on P-521, and
//! RSA keys marked for RSASSA-PSS. The signatures are made and verified by `p521` and `ring`; this file only adapts them.

use std::sync::{Arc, LazyLock};

// p521 needs this crate without `std`, and proptest with it. Enabling it here spares the tests a rebuild of most crates.
use num_traits::{self as _};
use p521::ecdsa::signature::{Signer as _, Verifier as _};
use p521::pkcs8::der::{self, AnyRef, Decode as _, Reader as _, SliceReader, Tagged as _};
use p521::pkcs8::spki::SubjectPublicKeyInfoRef;
use p521::pkcs8::{DecodePrivateKey as _, EncodePublicKey as _, ObjectIdentifier, PrivateKeyInfoRef};
use rustls::crypto::{WebPkiSupportedAlgorithms, ring};
use rustls::sign::{CertifiedKey, Signer, SigningKey};
use rustls::{
    CertificateError, DigitallySignedStruct, Error, InconsistentKeys, SignatureAlgorithm, SignatureScheme,
};
use rustls_pki_types::pem::{self, PemObject as _};
use rustls_pki_types::{
    AlgorithmIdentifier, CertificateDer, InvalidSignature, PrivateKeyDer, SignatureVerificationAlgorithm,
    SubjectPublicKeyInfoDer, alg_id,
};

/// `id-RSASSA-PSS` of RFC 4055.
const RSASSA_PSS: ObjectIdentifier = ObjectIdentifier::new_unwrap("1.2.840.113549.1.1.10");
/// The same in DER, without parameters.
const RSASSA_PSS_DER: &[u8] = b"\x06\x09\x2a\x86\x48\x86\xf7\x0d\x01\x01\x0a";
/// `rsa_pss_pss_sha256` of RFC 8446. Its signatures are those of `RSA_PSS_SHA256`; only the type of the key differs.
const RSA_PSS_PSS_SHA256: SignatureScheme = SignatureScheme::Unknown(0x0809);
const ECDSA_P521: SignatureScheme = SignatureScheme::ECDSA_NISTP521_SHA512;

/// Why a certificate and a key cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum KeyError {
    #[error(
        "the key is corrupt or of an unsupported type; the supported types are RSA and RSA-PSS \
         (without parameter restrictions) with 2048, 3072 or 4096 bits and an exponent of at least 65537, \
         ECDSA on P-256, P-384 or P-521, and Ed25519"
    )]
    Unsupported,
    #[error("the certificate does not match the key")]
    Mismatch,
    #[error("the certificate cannot be used: {0}")]
    Certificate(#[from] Error),
}

/// The certificates in a PEM file, without the trust settings that `openssl x509 -trustout` appends to each.
///
/// # Errors
/// If a section is malformed.
pub fn read_chain(file: &[u8]) -> Result<Vec<CertificateDer<'static>>, pem::Error> {
    let text = without_byte_order_marks(file).replace(" TRUSTED CERTIFICATE-", " CERTIFICATE-");

    let mut chain = Vec::new();
    for section in CertificateDer::pem_slice_iter(text.as_bytes()) {
        let section = section?;
        let first_value = SliceReader::new(&section).and_then(|mut values| values.tlv_bytes());
        chain.push(first_value.unwrap_or(&section).to_vec().into());
    }
    Ok(chain)
}

/// The private key in a PEM file.
///
/// # Errors
/// If there is none, or it is malformed.
pub fn read_key(file: &[u8]) -> Result<PrivateKeyDer<'static>, pem::Error> {
    PrivateKeyDer::from_pem_slice(without_byte_order_marks(file).as_bytes())
}

/// A chain that was joined from several files can have a mark before each section.
fn without_byte_order_marks(file: &[u8]) -> String {
    String::from_utf8_lossy(file).replace('\u{feff}', "")
}

/// A certificate chain with its key, ready for a server.
///
/// # Errors
/// [`KeyError`].
pub fn certified(
    chain: Vec<CertificateDer<'static>>,
    key: &PrivateKeyDer<'_>,
) -> Result<CertifiedKey, KeyError> {
    let known = ring::sign::any_supported_type(key).ok();
    let key = known.or_else(|| p521_key(key)).or_else(|| pss_key(key)).ok_or(KeyError::Unsupported)?;
    let certified_key = public_key(chain.first().ok_or(Error::NoCertificatesPresented)?)?;
    let own = key.public_key().ok_or(Error::from(InconsistentKeys::Unknown))?;
    // Without the algorithm identifier, which `ring` reports as plain RSA for an RSA-PSS key.
    let bits = |der: &[u8]| {
        Some(SubjectPublicKeyInfoRef::try_from(der).ok()?.subject_public_key.raw_bytes().to_vec())
    };
    if bits(&own).is_none_or(|own| Some(own) != bits(&certified_key)) {
        return Err(KeyError::Mismatch);
    }
    Ok(CertifiedKey::new(chain, key))
}

/// The key in a certificate. rustls's own parser also refuses X.509 version 1 and unknown critical extensions, which matter
/// only where a certificate is verified.
pub(crate) fn public_key(certificate: &[u8]) -> Result<SubjectPublicKeyInfoDer<'_>, Error> {
    let find = || -> der::Result<&[u8]> {
        let mut parts = SliceReader::new(AnyRef::from_der(certificate)?.value())?;
        let mut fields = SliceReader::new(AnyRef::decode(&mut parts)?.value())?;

        // RFC 5280, 4.1: the optional version precedes the serial number.
        if AnyRef::decode(&mut fields)?.tag().is_context_specific() {
            fields.tlv_bytes()?;
        }
        for _field in ["signature", "issuer", "validity", "subject"] {
            fields.tlv_bytes()?;
        }
        fields.tlv_bytes()
    };
    find().map(SubjectPublicKeyInfoDer::from).map_err(|_| CertificateError::BadEncoding.into())
}

/// Verifies a TLS 1.2 handshake with the [`public_key`] of a certificate. rustls has such a function only for TLS 1.3.
pub(crate) fn verify_tls12(
    message: &[u8],
    certificate: &[u8],
    signed: &DigitallySignedStruct,
) -> Result<(), Error> {
    let key = public_key(certificate)?;
    let key = webpki::RawPublicKeyEntity::try_from(&key).map_err(|_| CertificateError::BadEncoding)?;

    let of_scheme = VERIFIERS.mapping.iter().filter(|(scheme, _)| *scheme == signed.scheme);
    let mut algorithms = of_scheme.flat_map(|(_, algorithms)| algorithms.iter());
    if algorithms.any(|algorithm| key.verify_signature(*algorithm, message, signed.signature()).is_ok()) {
        return Ok(());
    }
    Err(CertificateError::BadSignature.into())
}

fn p521_key(key: &PrivateKeyDer<'_>) -> Option<Arc<dyn SigningKey>> {
    let secret = match key {
        PrivateKeyDer::Sec1(der) => p521::SecretKey::from_sec1_der(der.secret_sec1_der()).ok()?,
        _ => p521::SecretKey::from_pkcs8_der(key.secret_der()).ok()?,
    };
    Some(Arc::new(P521Key(secret)))
}

#[derive(Debug, Clone)]
struct P521Key(p521::SecretKey);

impl SigningKey for P521Key {
    fn choose_scheme(&self, offered: &[SignatureScheme]) -> Option<Box<dyn Signer>> {
        offered.contains(&ECDSA_P521).then(|| Box::new(self.clone()) as Box<dyn Signer>)
    }

    fn public_key(&self) -> Option<SubjectPublicKeyInfoDer<'_>> {
        Some(self.0.public_key().to_public_key_der().ok()?.into_vec().into())
    }

    fn algorithm(&self) -> SignatureAlgorithm {
        SignatureAlgorithm::ECDSA
    }
}

impl Signer for P521Key {
    fn sign(&self, message: &[u8]) -> Result<Vec<u8>, Error> {
        let signed: Result<p521::ecdsa::Signature, _> =
            p521::ecdsa::SigningKey::from(&self.0).try_sign(message);
        signed
            .map(|signature| signature.to_der().as_bytes().to_vec())
            .map_err(|error| Error::General(error.to_string()))
    }

    fn scheme(&self) -> SignatureScheme {
        ECDSA_P521
    }
}

fn pss_key(key: &PrivateKeyDer<'_>) -> Option<Arc<dyn SigningKey>> {
    let info = PrivateKeyInfoRef::try_from(key.secret_der()).ok()?;
    if info.algorithm.oid != RSASSA_PSS || info.algorithm.parameters.is_some() {
        return None;
    }
    let rsa =
        ring::sign::any_supported_type(&PrivateKeyDer::Pkcs1(info.private_key.as_bytes().into())).ok()?;
    Some(Arc::new(PssKey(rsa)))
}

/// An RSA key that may make PSS signatures only. rustls can use it with TLS 1.3, not with TLS 1.2.
#[derive(Debug)]
struct PssKey(Arc<dyn SigningKey>);

impl SigningKey for PssKey {
    fn choose_scheme(&self, offered: &[SignatureScheme]) -> Option<Box<dyn Signer>> {
        let signer = self.0.choose_scheme(&[SignatureScheme::RSA_PSS_SHA256])?;
        offered.contains(&RSA_PSS_PSS_SHA256).then(|| Box::new(PssSigner(signer)) as Box<dyn Signer>)
    }

    fn public_key(&self) -> Option<SubjectPublicKeyInfoDer<'_>> {
        self.0.public_key()
    }

    fn algorithm(&self) -> SignatureAlgorithm {
        SignatureAlgorithm::RSA
    }
}

#[derive(Debug)]
struct PssSigner(Box<dyn Signer>);

impl Signer for PssSigner {
    fn sign(&self, message: &[u8]) -> Result<Vec<u8>, Error> {
        self.0.sign(message)
    }

    fn scheme(&self) -> SignatureScheme {
        RSA_PSS_PSS_SHA256
    }
}

/// The cryptography of all TLS connections.
#[expect(
    deprecated,
    reason = "ring has no post-quantum key exchange, which upstream's pcsd does not require"
)]
pub fn provider() -> rustls::crypto::CryptoProvider {
    ring::default_provider()
}

/// The handshake signatures that a client verifies: those of `ring`, and the two of this file.
pub static VERIFIERS: LazyLock<WebPkiSupportedAlgorithms> = LazyLock::new(|| {
    let known = provider().signature_verification_algorithms;
    let own: [(SignatureScheme, &[&dyn SignatureVerificationAlgorithm]); 2] =
        [(ECDSA_P521, &[&P521Verifier]), (RSA_PSS_PSS_SHA256, &[&PssVerifier])];
    WebPkiSupportedAlgorithms { mapping: [known.mapping, &own].concat().leak(), ..known }
});

#[derive(Debug)]
struct P521Verifier;

impl SignatureVerificationAlgorithm for P521Verifier {
    fn verify_signature(&self, key: &[u8], message: &[u8], signature: &[u8]) -> Result<(), InvalidSignature> {
        let key = p521::ecdsa::VerifyingKey::from_sec1_bytes(key).map_err(|_| InvalidSignature)?;
        let signature = p521::ecdsa::Signature::from_der(signature).map_err(|_| InvalidSignature)?;
        key.verify(message, &signature).map_err(|_| InvalidSignature)
    }

    fn public_key_alg_id(&self) -> AlgorithmIdentifier {
        alg_id::ECDSA_P521
    }

    fn signature_alg_id(&self) -> AlgorithmIdentifier {
        alg_id::ECDSA_SHA512
    }
}

#[derive(Debug)]
struct PssVerifier;

impl SignatureVerificationAlgorithm for PssVerifier {
    fn verify_signature(&self, key: &[u8], message: &[u8], signature: &[u8]) -> Result<(), InvalidSignature> {
        let mut known =
            VERIFIERS.mapping.iter().filter(|(scheme, _)| *scheme == SignatureScheme::RSA_PSS_SHA256);
        let rsa = known.find_map(|(_, algorithms)| algorithms.first()).ok_or(InvalidSignature)?;
        rsa.verify_signature(key, message, signature)
    }

    fn public_key_alg_id(&self) -> AlgorithmIdentifier {
        AlgorithmIdentifier::from_slice(RSASSA_PSS_DER)
    }

    fn signature_alg_id(&self) -> AlgorithmIdentifier {
        alg_id::RSA_PSS_SHA256
    }
}
