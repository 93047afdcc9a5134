//! Questions that are not about a step.

use super::Sheet;
use crate::{
    remote::clean,
    ui::{
        draw::{Tone, span},
        message::Ask,
        model::Model,
    },
};

pub fn fill(model: &Model, ask: &Ask, sheet: &mut Sheet<'_>) {
    sheet.tone = Tone::Active;
    let Sheet { title, head, body, .. } = sheet;
    head.blank();
    match ask {
        Ask::HostKeys(keys, file) => {
            *title = span(tr!("Trust this host key?" | "Trust these {n} host keys?" % keys.len()), Tone::Strong);
            head.prose(trs!("To rule out an impostor, compare the fingerprint on each host's console:"), Tone::Plain);
            let command = "for key in /etc/ssh/ssh_host_*_key.pub; do ssh-keygen -lf $key; done";
            head.code("$ ", command, Tone::Plain);
            head.blank();
            for key in keys {
                body.line(clean::line(&format!("{}  {}", key.host, key.address)), Tone::Strong);
                body.code("  ", &clean::line(&format!("{} {}", key.fingerprint, key.key_type)), Tone::Plain);
            }
            sheet.commands.push(command.into());
            sheet.answer(model, "y", &tr!("trust and save in {file}", file = file.display()));
        }
        Ask::TakeOver(lock) => {
            *title = span(trs!("Take over the cluster lock?"), Tone::Strong);
            body.prose(trs!("Another run holds the cluster lock, and the lock has expired. That run may have crashed, or its machine may be asleep."), Tone::Plain);
            body.blank();
            body.fact(trs!("holder"), &lock.holder.who, Tone::Strong);
            body.fact(trs!("process"), &lock.holder.pid.to_string(), Tone::Plain);
            body.fact(trs!("since"), &lock.since, Tone::Plain);
            body.fact(trs!("expired"), &tr!("{seconds} s ago", seconds = -lock.left), Tone::Plain);
            body.blank();
            body.prose(
                trs!("Contact the lock holder first. If that run is still alive, it stops before its next action."),
                Tone::Plain,
            );
            sheet.answer(model, "y", trs!("take over"));
        }
        Ask::Secret { prompt, second, typed } => {
            *title = span(if *second { trs!("Two-person approval") } else { trs!("SSH login") }, Tone::Strong);
            body.prose(&clean::text(prompt), Tone::Plain);
            body.blank();
            body.line("*".repeat(typed.len().min(body.width - 1)) + "_", Tone::Strong);
            body.line(trs!("kept in memory only, never saved"), Tone::Dim);
        }
    }
}
