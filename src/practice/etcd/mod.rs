//! Simulated etcd: a model of clusters and members behind etcd's own gRPC services.

pub mod bolt;
pub mod config;
pub mod database;
pub mod disk;
pub mod links;
pub mod model;
pub mod rules;
pub mod server;
mod services;
pub mod space;
pub mod start;
pub mod store;
pub mod tools;
pub mod words;
