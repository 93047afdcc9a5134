//! Finds the Node of a host without a scan, which would take too long for each of thousands of hosts.

use std::{collections::HashMap, net::IpAddr};

use crate::inspect::Observed;

/// For each address, the places of its Nodes in [`Observed::nodes`].
pub struct NodeIndex(HashMap<IpAddr, Vec<usize>>);

impl NodeIndex {
    pub fn of(observed: &Observed) -> Self {
        let mut places = HashMap::<_, Vec<_>>::new();
        for (place, node) in observed.nodes.iter().flat_map(|seen| &seen.nodes).enumerate() {
            for address in node.address.iter().chain(&node.addresses) {
                places.entry(*address).or_default().push(place);
            }
        }
        Self(places)
    }

    pub(super) fn places(&self, address: IpAddr) -> impl Iterator<Item = usize> {
        self.0.get(&address).into_iter().flatten().copied()
    }
}
