//! The masters that stay, are added and are removed.

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Change<T> {
    pub keep: Vec<T>,
    pub add: Vec<T>,
    pub remove: Vec<T>,
}

impl<T> Default for Change<T> {
    fn default() -> Self {
        Self::none(Vec::new())
    }
}

impl<T> Change<T> {
    /// Without a change.
    pub fn none(current: Vec<T>) -> Self {
        Self { keep: current, add: Vec::new(), remove: Vec::new() }
    }

    /// Whether nothing is added or removed.
    pub fn is_none(&self) -> bool {
        self.add.is_empty() && self.remove.is_empty()
    }

    /// After the change.
    pub fn target(&self) -> impl Iterator<Item = &T> + Clone {
        self.keep.iter().chain(&self.add)
    }

    pub fn all(&self) -> impl Iterator<Item = &T> + Clone {
        self.keep.iter().chain(&self.add).chain(&self.remove)
    }
}
