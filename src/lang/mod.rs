//! Language of all texts for the operator: English, as written in the code, or Simplified Chinese.
//!
//! How to write a text:
//!
//! 1. `tr!("{host}: cannot be reached at {address}", host, address = node.address)` returns a `String`. The English text
//!    is the key of the translation. The compiler checks the placeholders. Each has a name, is passed as `name = value`
//!    or as a variable with this name, and has no format of its own: write `why = format_args!("{e:?}")` instead. Write
//!    `{{` for a brace.
//! 2. Plurals: `tr!("one learner" | "{n} learners" % count, host)`. `{n}` is the count.
//! 3. `trs!("done")` returns a `&'static str`. The text has no placeholders. In a constant, write `mark!("done")`, and
//!    translate it with [`words`] where it is shown.
//! 4. Add the Chinese text to a file in `assets/lang/zh` as `"English text": "中文"`, with the same placeholders. The key
//!    of a plural is its second text. `cargo test --test main sources` lists missing, different and unused texts.
//! 5. In thiserror: `#[error("{}", tr!("{host}: no answer; look at it", host))]`. Fields are available by name,
//!    and those of a tuple as `_0`.
//! 6. Do not translate keys of run logs, JSON and files, commands, or output of a host. Never compare translated text.
//!    These stay English: etcd, apiserver, SAN, learner, names of RPCs, paths, flags.
//! 7. Do not build sentences from fragments, because the word order differs. A Chinese character takes two columns.

// First: the modules below use them.
#[macro_use]
mod macros;

mod amounts;
mod both;
mod choice;
mod closest;
mod hidden;
mod list;
mod placeholders;
mod ranges;
mod sentence;
mod translate;
mod width;
mod wrap;

pub use amounts::{age, bytes};
pub use both::Words;
pub use choice::from_locale;
pub use closest::closest;
pub use hidden::is_hidden;
pub use list::{listed, some_of};
pub use placeholders::fill;
pub use ranges::ranges;
pub use sentence::sentence;
pub use translate::{CHINESE, Lang, choose, current, lookup, plural, words};
pub use width::{fit, take, width};
pub use wrap::wrap_options;
