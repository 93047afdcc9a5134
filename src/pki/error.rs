//! Errors of certificates and keys.

/// An error while reading or issuing. Each message ends with a fix.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum PkiError {
    #[error("{}", tr!("no PEM certificate found; check that the file is the certificate, not the key or a CSR"))]
    NoCertificate,
    #[error("{}", tr!("cannot parse the certificate: {why}; check it with `openssl x509 -text`", why))]
    BadCertificate {
        /// Message of the parser, without control characters.
        why: String,
    },
    #[error("{}", tr!("no PEM private key found; check that the file is the key, not the certificate"))]
    NoKey,
    #[error(
        "{}", tr!("the private key has a passphrase, which etcd does not support; save it without one (`openssl pkey -in KEY -out NEW_KEY`)"))]
    EncryptedKey,
    #[error(
        "{}", tr!("the private key is damaged or has an unsupported type; banister supports RSA (2048 to 4096 bits), ECDSA (P-256, P-384) and Ed25519: check it with `openssl pkey -text -noout`"))]
    UnsupportedKey,
    #[error("{}", tr!("cannot create a new {key_type} key; keep the key in use", key_type))]
    CannotGenerate { key_type: String },
    #[error("{}", tr!("the CA key does not match the CA certificate {subject}; find the key of this CA, then run again", subject))]
    CaKeyMismatch { subject: String },
    #[error("{}", tr!("{subject} cannot sign certificates ({why}); find the CA that issued the certificate in use", subject, why))]
    NotACa { subject: String, why: &'static str },
    #[error("{}", tr!("the CA {subject} has expired or is not valid yet; check the clock, or run `banister ca extend`", subject))]
    CaNotValid { subject: String },
    #[error(
        "{}", tr!("{subject} was issued by {issuer}, not by {ca}; clients would reject a certificate from another CA: find the CA in use", subject, issuer, ca))]
    NotFromThisCa { subject: String, issuer: String, ca: String },
    #[error("{}", tr!("{subject} is a CA, and banister does not re-issue CAs; use the path of the server or client certificate", subject))]
    NotALeaf { subject: String },
    #[error("{}", tr!("`{san}` is not a valid SAN; use an IP address or a DNS name", san))]
    BadSan { san: String },
    #[error(
        "{}", tr!("the certificate in use has the critical extension {oid}, which banister cannot copy; re-issue \
             the certificate manually", oid))]
    CriticalExtension { oid: String },
    #[error("{}", tr!("the new certificate would not be valid: {why}; change `lifetime_days`", why))]
    NoLifetime { why: &'static str },
    /// The random number generator or the signature itself failed.
    #[error("{}", tr!("signing failed: {why}; nothing was written", why))]
    Signing { why: &'static str },
    /// The new certificate does not match the request.
    #[error(
        "{}", tr!("the new certificate is wrong: {what}; nothing was written; this is a bug in banister", what))]
    Unproven { what: &'static str },
}

pub(super) type Result<T, E = PkiError> = std::result::Result<T, E>;
