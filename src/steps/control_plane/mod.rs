//! The apiserver, scheduler and controller-manager of a master.

pub mod apiserver;
pub mod cert;
pub mod manifests;
pub mod openssl;
pub mod rollout;
pub mod shared_keys;
pub mod stop;
pub mod token;
