//! Random choices for the tests of parsers and editors.

/// Numbers that depend only on the seed.
pub(super) struct Chance(pub u64);

impl Chance {
    pub fn below(&mut self, limit: usize) -> usize {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        usize::try_from(self.0 >> 33).unwrap() % limit
    }

    pub fn pick<T: Copy>(&mut self, items: &[T]) -> T {
        items[self.below(items.len())]
    }

    /// The text with a few other characters.
    pub fn damage(&mut self, text: &str) -> String {
        let mut chars: Vec<_> = text.chars().collect();
        for _ in 0..=self.below(4) {
            let at = self.below(chars.len());
            chars[at] =
                self.pick(&['{', '}', '"', '\'', '\n', '\\', '#', ' ', 'é', ':', '=', ';', ',', '$', '[', '　']);
        }
        chars.into_iter().collect()
    }
}
