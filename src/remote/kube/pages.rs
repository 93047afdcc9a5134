//! Reads lists in pages: all nodes or pods of a large cluster exceed the size limit of an answer.

use serde_json::Value;

use super::{KubeError, KubeLook, objects::encoded};
use crate::remote::tls::TlsError;

/// Items in a page. A node with its images can have 30 kB.
const ITEMS: usize = 250;

/// A list whose pages have room for more items does not end. Kubernetes supports 150,000 pods.
const MOST_ITEMS: usize = 200_000;

/// The start of a list.
pub struct Listing<T> {
    path: String,
    read: fn(&Value) -> Option<T>,
    items: Vec<T>,
    /// Leads to the next page. Empty after the last one.
    token: String,
    /// The number of items in a page. It shrinks if they exceed the size limit of an answer.
    limit: usize,
}

impl<T> Listing<T> {
    async fn read_page(&mut self, api: &KubeLook) -> Result<(), KubeError> {
        let sign = if self.path.contains('?') { '&' } else { '?' };
        let from = if self.token.is_empty() { String::new() } else { format!("&continue={}", encoded(&self.token)) };
        let page = loop {
            match api.get(&format!("{}{sign}limit={}{from}", self.path, self.limit)).await {
                Err(KubeError::Tls { error, .. }) if matches!(*error, TlsError::TooLarge { .. }) && self.limit > 1 => {
                    self.limit = self.limit.div_ceil(5);
                }
                page => break page?,
            }
        };
        let items = page.get("items").ok_or_else(|| api.unreadable(&self.path, tr!("it is not a list")))?;
        self.items.extend(items.as_array().into_iter().flatten().filter_map(self.read));
        self.token = page["metadata"]["continue"].as_str().unwrap_or_default().into();
        Ok(())
    }

    /// Reads the other pages.
    pub async fn finish(mut self, api: &KubeLook) -> Result<Vec<T>, KubeError> {
        let mut room = 0;
        while room < MOST_ITEMS {
            if self.token.is_empty() {
                return Ok(self.items);
            }
            self.read_page(api).await?;
            room += self.limit;
        }
        Err(api.unreadable(&self.path, tr!("the paginated list never ends")))
    }
}

impl KubeLook {
    /// Reads the first page of a list. Keeps only what `read` returns for each item.
    pub async fn begin_list<T>(&self, path: &str, read: fn(&Value) -> Option<T>) -> Result<Listing<T>, KubeError> {
        let mut listing =
            Listing { path: path.to_owned(), read, items: Vec::new(), token: String::new(), limit: ITEMS };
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
