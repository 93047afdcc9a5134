//! Ways to set up sshd, sudo and the operator's SSH config.

/// `$D` is the directory with the keys, on the operator's machine and on the host.
#[derive(Clone, Copy)]
pub struct Setup {
    pub name: &'static str,
    /// Lines for `sshd_config`, separated by `;`.
    pub sshd: &'static str,
    /// The same for the `Host` block.
    pub config: &'static str,
    /// Host to which ssh opens a `ControlMaster` first, with a key that the config does not name.
    pub master: Option<&'static str>,
    /// Questions that banister asks for two hosts.
    pub questions: usize,
    /// The operator needs longer for an answer than a script may take.
    pub is_slow: bool,
    /// Streams to keep open at the same time.
    pub streams: usize,
    /// Part of banister's message if neither ssh nor banister gets in.
    pub refusal: Option<&'static str>,
}

const fn setup(name: &'static str, sshd: &'static str, config: &'static str) -> Setup {
    Setup { name, sshd, config, master: None, questions: 0, is_slow: false, streams: 1, refusal: None }
}

impl Setup {
    const fn asks(self, questions: usize) -> Self {
        Self { questions, ..self }
    }

    const fn refused(self, with: &'static str) -> Self {
        Self { refusal: Some(with), ..self }
    }
}

const KEY: &str = "IdentityFile $D/key";
const CERTIFICATES_ONLY: &str = "AuthorizedKeysFile none; TrustedUserCAKeys $D/ca.pub";
const PASSWORDS: &str = "PasswordAuthentication yes";
const HOST_CERTIFICATE: &str = "HostCertificate $D/host-cert.pub";

pub const SETUPS: &[Setup] = &[
    Setup { is_slow: true, ..setup("slow-host-key", "", "IdentityFile $D/key; UserKnownHostsFile $D/empty").asks(1) },
    Setup { is_slow: true, ..setup("slow-password", "PasswordAuthentication yes; LoginGraceTime 10", "").asks(1) },
    setup("slow-session", "", "IdentityFile $D/key; User sleeper"),
    setup("key", "", KEY),
    setup("wrong-key", "", "IdentityFile $D/ca").refused("refused"),
    setup("tokens", "", "IdentityFile ${HOME}/../../../../../../$D/key-of-%n"),
    setup("passphrase", "", "IdentityFile $D/locked").asks(1),
    setup("old-pem", "", "IdentityFile $D/old-pem").asks(1),
    // Passwords.
    setup("password", PASSWORDS, "").asks(1),
    setup("pam", "KbdInteractiveAuthentication yes", "").asks(1),
    setup("no-pam", "UsePAM no; KbdInteractiveAuthentication yes; PasswordAuthentication yes", "").asks(1),
    setup("two-factors", "PasswordAuthentication yes; AuthenticationMethods publickey,password", KEY).asks(1),
    setup("no-keys", "PasswordAuthentication yes; MaxAuthTries 1", "IdentityFile $D/ca; PubkeyAuthentication no")
        .asks(1),
    // sudo and the login shell.
    setup("sudo-password", "", "IdentityFile $D/key; User careful").asks(1),
    setup("one-password-for-both", PASSWORDS, "User careful").asks(1),
    setup("requiretty", "", "IdentityFile $D/key; User tty-only").refused("Defaults:tty-only !requiretty"),
    setup("no-sudo", "", "IdentityFile $D/key; User guest").refused("sudoers"),
    setup("greeting", "DisableForwarding yes", "IdentityFile $D/key; User talker"),
    // Certificates.
    setup("certificate", CERTIFICATES_ONLY, "IdentityFile $D/signed"),
    setup("rsa-certificate", CERTIFICATES_ONLY, "IdentityFile $D/rsa; CertificateFile $D/of-rsa"),
    setup("agent-certificate", CERTIFICATES_ONLY, "IdentityAgent $D/agent"),
    setup("expired", CERTIFICATES_ONLY, "IdentityFile $D/key; CertificateFile $D/expired").refused("expired"),
    setup("host-certificate", HOST_CERTIFICATE, "IdentityFile $D/key; UserKnownHostsFile $D/authority"),
    setup("no-host-certificate", "", "IdentityFile $D/key; UserKnownHostsFile $D/authority").asks(1),
    setup("not-revoked", "", "IdentityFile $D/key; RevokedHostKeys $D/other.krl"),
    setup("revoked", "", "IdentityFile $D/key; RevokedHostKeys $D/host.krl").refused("revokes"),
    setup(
        "revoked-ca",
        HOST_CERTIFICATE,
        "IdentityFile $D/key; UserKnownHostsFile $D/authority; RevokedHostKeys $D/ca.krl",
    )
    .refused("revokes"),
    // Algorithms.
    setup("nist", "KexAlgorithms ecdh-sha2-nistp384; Ciphers aes128-gcm@openssh.com", KEY),
    setup("sha1-mac", "Ciphers aes128-ctr; MACs hmac-sha1", KEY),
    setup("only-ssh-knows-it", "Ciphers aes128-ctr; MACs umac-128-etm@openssh.com", KEY),
    setup("only-ssh-with-password", "Ciphers aes128-ctr; MACs umac-64@openssh.com; PasswordAuthentication yes", "")
        .asks(1),
    // Forwarding.
    Setup { streams: 12, ..setup("no-forwarding", "AllowTcpForwarding no", KEY) },
    Setup { streams: 3, ..setup("one-session", "DisableForwarding yes; MaxSessions 1", KEY) },
    setup("permit-open", "PermitOpen 192.0.2.1:1", KEY),
    // Ways to the host.
    setup("two-bastions", "", "IdentityFile $D/key; ProxyJump key,nist"),
    setup("proxy-command", "", "IdentityFile $D/key; ProxyCommand ssh -F $D/config -W %h:%p key"),
    setup("proxy-password", "", "IdentityFile $D/key; ProxyCommand ssh -F $D/config -W %h:%p password").asks(1),
    setup("broken-proxy", "", "IdentityFile $D/key; ProxyCommand no-such-program %h").refused("no-such-program"),
    setup("bastion-for-ssh", "", "IdentityFile $D/key; ProxyJump only-ssh-knows-it"),
    Setup { master: Some("master"), ..setup("master", PASSWORDS, "ControlPath $D/%n.socket") },
    Setup { master: Some("gate"), ..setup("bastion-master", "", "IdentityFile $D/key; ProxyJump gate") },
];

/// This and the next one are on all hosts, for the whole program.
pub const PLAIN: Setup = setup("plain", "", KEY);

/// Refuses logins from the operator's machine, whose address ends with 1.
pub const HARDENED: Setup = setup(
    "hardened",
    "DisableForwarding yes; MaxSessions 4; AuthorizedKeysFile none; TrustedUserCAKeys $D/ca.pub; HostCertificate $D/host-cert.pub; \
     DenyUsers *@*.1",
    "User talker; IdentityFile $D/rsa; CertificateFile $D/of-rsa; ProxyCommand ssh -W %h:%p key",
);
