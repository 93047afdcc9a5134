//! Reads lists in pages: all nodes or pods of a large cluster exceed the size limit of an answer.

use serde_json::Value;

use super::{KubeError, KubeLook, objects::encoded};

/// Items in a page. A node with its images can have 30 kB.
const ITEMS: usize = 250;

/// A list with more pages does not end.
const MOST_PAGES: usize = 400;

/// The start of a list.
pub struct Listing<T> {
    path: String,
    read: fn(&Value) -> Option<T>,
    items: Vec<T>,
    /// Leads to the next page. Empty after the last one.
    token: String,
}

impl<T> Listing<T> {
    async fn read_page(&mut self, api: &KubeLook) -> Result<(), KubeError> {
        let sign = if self.path.contains('?') { '&' } else { '?' };
        let from = if self.token.is_empty() { String::new() } else { format!("&continue={}", encoded(&self.token)) };
        let page = api.get(&format!("{}{sign}limit={ITEMS}{from}", self.path)).await?;
        let items = page.get("items").ok_or_else(|| api.unreadable(&self.path, tr!("it is not a list")))?;
        self.items.extend(items.as_array().into_iter().flatten().filter_map(self.read));
        self.token = page["metadata"]["continue"].as_str().unwrap_or_default().into();
        Ok(())
    }

    /// Reads the other pages.
    pub async fn finish(mut self, api: &KubeLook) -> Result<Vec<T>, KubeError> {
        for _ in 0..MOST_PAGES {
            if self.token.is_empty() {
                return Ok(self.items);
            }
            self.read_page(api).await?;
        }
        Err(api.unreadable(&self.path, tr!("the paginated list never ends")))
    }
}

impl KubeLook {
    /// Reads the first page of a list. Keeps only what `read` returns for each item.
    pub async fn begin_list<T>(&self, path: &str, read: fn(&Value) -> Option<T>) -> Result<Listing<T>, KubeError> {
        let mut listing = Listing { path: path.to_owned(), read, items: Vec::new(), token: String::new() };
        listing.read_page(self).await?;
        Ok(listing)
    }

    /// Like [`Self::list`], for a kind that this version of Kubernetes may not have.
    pub async fn list_any<T>(&self, path: &str, read: fn(&Value) -> Option<T>) -> Result<Vec<T>, KubeError> {
        match self.list(path, read).await {
            Err(KubeError::Refused { status: 404, .. }) => Ok(Vec::new()),
            result => result,
        }
    }

    /// Like [`Self::begin_list`], with all pages.
    pub async fn list<T>(&self, path: &str, read: fn(&Value) -> Option<T>) -> Result<Vec<T>, KubeError> {
        self.begin_list(path, read).await?.finish(self).await
    }
}
