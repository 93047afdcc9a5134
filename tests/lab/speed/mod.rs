//! Benchmarks: banister beside the script of an expert, each on a new cluster. They print their ratios, and fail only if a
//! cluster is not whole afterwards.

mod add;
mod ratio;
mod renew;
mod replace;
