//! Ports that a master needs.

use crate::steps::prelude::*;

/// Finding for a port that the control plane needs and another program uses.
pub fn port_in_use(cx: &Ctx, node: &Node, port: u16, program: &str) -> Finding {
    let by = if program.is_empty() { trs!("an unknown process") } else { program };
    Finding::block(
        Some(&node.name),
        tr!("port {port} is in use by {by}", port, by),
        trs!("a control plane component needs this port to start"),
        tr!(
            "stop {by} on {name} (on a former worker: `docker rm -f {nginx_container}`), then run again",
            by,
            name = node.name,
            nginx_container = cx.layout(node).kube.nginx_container
        ),
    )
}
