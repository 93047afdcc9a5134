//! Versions of etcd and Kubernetes.

/// A version, compared by number.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, serde::Serialize, serde::Deserialize)]
pub struct Version(pub u16, pub u16, pub u16);

impl Version {
    /// Parses a version such as `3.4.23`; ignores any text after the third number.
    pub fn parse(text: &str) -> Option<Self> {
        let mut parts = text.trim().trim_start_matches('v').splitn(3, '.');
        let mut next = || parts.next()?.split(|c: char| !c.is_ascii_digit()).next()?.parse().ok();
        Some(Self(next()?, next()?, next()?))
    }

    /// The first release of its minor version.
    #[must_use]
    pub fn minor(self) -> Self {
        Self(self.0, self.1, 0)
    }

    /// Learners exist since etcd 3.4.0 (CHANGELOG-3.4).
    pub fn has_learners(self) -> bool {
        self >= Self(3, 4, 0)
    }
}

impl std::fmt::Display for Version {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}.{}.{}", self.0, self.1, self.2)
    }
}
