//! The apiserver, scheduler and controller-manager of a master.

pub mod apiserver;
pub mod cert;
pub(super) mod flag_file;
pub(super) mod manifests;
pub mod openssl;
pub mod rollout;
pub(super) mod shared_keys;
pub mod stop;
pub mod token;
