//! `banister restore`. The [`referee`] judges each command of these tests by the state of the simulator.

mod advice;
mod afterwards;
mod blocked;
mod command;
mod damaged_log;
mod expired_cas;
mod guard;
mod interrupted;
mod kubelets;
mod masters;
pub mod outage;
pub mod referee;
mod runs;
mod sources;
mod storage;
mod usable;
mod verify;
