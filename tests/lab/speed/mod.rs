//! Benchmarks: banister beside the script of an expert, on new clusters. They print their ratios, and fail only if a
//! cluster is not whole afterwards.

mod add;
mod ca;
mod ratio;
mod renew;
mod replace;
