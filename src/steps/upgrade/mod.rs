//! Upgrades etcd, the control plane, kubeadm's add-ons and the kubelets. [`Route`] decides where an upgrade leads, and each step
//! asks the running processes how far it has come.

pub mod addons;
pub mod etcd;
pub mod fetch;
pub mod images;
pub mod kubelets;
mod manifests;
mod obstacles;
pub mod replace;
mod request;
mod route;
pub mod settings;
pub mod trial;
pub mod verify;
mod way_back;

pub use request::{Request, Wanted};
pub use route::{Aim, Route};
