//! The list of all procedures.

use std::ops::Deref;

use super::Procedure;
use crate::cluster::BackupName;

macro_rules! procedures {
    ($($name:ident,)*) => {
        /// A procedure with its options, as plain data for the screens.
        #[derive(Debug, Clone, PartialEq, Eq)]
        pub enum Goal {
            $($name(super::$name),)*
        }

        impl Goal {
            /// Each procedure with its default options.
            pub fn all() -> Vec<Self> {
                vec![$(Self::$name(Default::default()),)*]
            }
        }

        impl Deref for Goal {
            type Target = dyn Procedure;

            fn deref(&self) -> &Self::Target {
                match self {
                    $(Self::$name(procedure) => procedure,)*
                }
            }
        }

        $(impl From<super::$name> for Goal {
            fn from(procedure: super::$name) -> Self {
                Self::$name(procedure)
            }
        })*
    };
}

// In the order of the menu. Add new ones at the end: operators know the others by their digits.
procedures! {
    Renew,
    Rollback,
    Masters,
    Defrag,
    Restore,
    BackUp,
    Repair,
    Rebuild,
    VerifyBackup,
    Sans,
    Extend,
    Rotate,
    FollowAddresses,
    Refresh,
    Configure,
    Adopt,
    Encrypt,
    Reboot,
    Upgrade,
    Recover,
}

/// The group of an action in the menu, in the order of the groups.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Purpose {
    Recovery,
    Masters,
    Certificates,
    Settings,
    Maintenance,
}

impl Purpose {
    pub fn title(self) -> &'static str {
        match self {
            Self::Recovery => trs!("Recovery"),
            Self::Masters => trs!("Masters"),
            Self::Certificates => trs!("Certificates"),
            Self::Settings => trs!("Settings"),
            Self::Maintenance => trs!("Maintenance"),
        }
    }
}

impl Goal {
    pub(super) fn purpose(&self) -> Purpose {
        match self {
            Self::Rollback(_)
            | Self::Restore(_)
            | Self::Repair(_)
            | Self::Rebuild(_)
            | Self::FollowAddresses(_)
            | Self::Refresh(_)
            | Self::Recover(_) => Purpose::Recovery,
            Self::Masters(_) => Purpose::Masters,
            Self::Renew(_) | Self::Sans(_) | Self::Extend(_) | Self::Rotate(_) => Purpose::Certificates,
            Self::Configure(_) | Self::Adopt(_) | Self::Encrypt(_) => Purpose::Settings,
            Self::Defrag(_) | Self::BackUp(_) | Self::VerifyBackup(_) | Self::Reboot(_) | Self::Upgrade(_) => {
                Purpose::Maintenance
            }
        }
    }

    /// The procedure that has created a backup directory.
    pub(super) fn of_backup(name: &str) -> Self {
        Self::of_known_backup(name).unwrap_or_default()
    }

    /// `None` if the name of the directory does not tell.
    pub(super) fn of_known_backup(name: &str) -> Option<Self> {
        let id = BackupName::parse(name)?.procedure;
        Self::all().into_iter().find(|goal| goal.id() == id)
    }
}

impl Default for Goal {
    fn default() -> Self {
        super::Masters.into()
    }
}
