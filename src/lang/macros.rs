//! The macros that mark and translate texts.

/// Translates a text and fills in its placeholders; see [`crate::lang`].
#[macro_export]
macro_rules! tr {
    (@value $name:ident) => { &$name };
    (@value $name:ident $value:expr) => { &$value };
    ($text:literal $(,)?) => {{
        // Makes the compiler check the placeholders.
        let _ = ::std::format_args!($text);
        $crate::lang::fill($crate::lang::words($text), &[])
    }};
    ($text:literal, $($name:ident $(= $value:expr)?),+ $(,)?) => {
        // Each value is evaluated once.
        match ($($crate::tr!(@value $name $($value)?),)+) {
            ($($name,)+) => {
                let _ = ::std::format_args!($text, $($name = $name),+);
                $crate::lang::fill($crate::lang::words($text), &[$((stringify!($name), &$name)),+])
            }
        }
    };
    ($one:literal | $many:literal % $n:expr $(, $name:ident $(= $value:expr)?)* $(,)?) => {
        match ($n, $($crate::tr!(@value $name $($value)?),)*) {
            (n, $($name,)*) => {
                let _ = ::std::format_args!($many, n = n $(, $name = $name)*);
                let text = $crate::lang::plural(n == 1, $one, $many);
                $crate::lang::fill(text, &[("n", &n) $(, (stringify!($name), &$name))*])
            }
        }
    };
}

/// Translates a text without placeholders to a `&'static str`; see [`crate::lang`].
#[macro_export]
macro_rules! trs {
    ($text:literal) => {
        $crate::lang::words($text)
    };
}

/// Marks the text of a constant for translation. [`crate::lang::words`] translates it where it is shown.
#[macro_export]
macro_rules! mark {
    ($text:literal) => {
        $text
    };
}

#[cfg(test)]
mod tests {
    use std::fmt::Display;

    use crate::lang::words;

    #[test]
    fn english_is_what_stands_in_the_code() {
        let host = "master04";
        assert_eq!(tr!("{host}: a {{brace}} and {what}", host = host, what = 1 + 1), "master04: a {brace} and 2");
        assert_eq!(tr!("no {{placeholder}}"), "no {placeholder}");
        let learners = |n: usize| tr!("one learner on {host}" | "{n} learners on {host}" % n, host = host);
        assert_eq!([learners(1), learners(2)], ["one learner on master04", "2 learners on master04"]);
        assert_eq!([trs!("done"), words(mark!("done"))], ["done", "done"]);
    }

    #[test]
    fn errors_have_their_fields_in_scope() {
        #[derive(Debug, thiserror::Error)]
        enum Wrong {
            #[error("{}", tr!("{host}: {n} things are wrong", host = host, n = things.len()))]
            Named { host: String, things: Vec<u8> },
            #[error("{}", tr!("{what} is wrong", what = _0))]
            Tuple(String),
        }
        let told = [&Wrong::Named { host: "a".into(), things: vec![1] } as &dyn Display, &Wrong::Tuple("b".into())];
        assert_eq!(told.map(ToString::to_string), ["a: 1 things are wrong", "b is wrong"]);
    }
}
