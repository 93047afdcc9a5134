//! The program under test.

/// `BANISTER_BINARY` gives the benchmarks the absolute path of another build, such as that of an archive.
pub const BINARY: &str = match option_env!("BANISTER_BINARY") {
    Some(path) => path,
    None => env!("CARGO_BIN_EXE_banister"),
};
