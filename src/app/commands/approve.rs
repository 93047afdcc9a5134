//! `banister approve`: the second person's terminal in two-person approval. Prints plain lines, so it works in any
//! terminal.

use std::io::{BufRead, Write};

use crate::{
    app::{
        cli::ApproverArgs,
        exit::Code,
        output::{Stream, print_error},
    },
    cluster::HostName,
    engine::{approval::Pairing, texts},
    procedures::{catalog, operator_name},
    remote::clean,
};

/// Text width; it fits in any terminal.
const COLUMNS: usize = 78;

/// Shows the pairing line, then a code for each approved step. Returns the exit code.
pub fn run(args: &ApproverArgs) -> Code {
    let name = args.name.clone().unwrap_or_else(operator_name);
    let pairing = Pairing::new(&name).map_err(|e| {
        print_error(e);
        1
    })?;
    talk(&pairing, &mut std::io::stdin().lock(), &mut Stream::Output);
    Ok(0)
}

/// Asks for steps until the input ends.
fn talk(pairing: &Pairing, input: &mut impl BufRead, output: &mut impl Write) {
    let mut say = |text: String| {
        let lines: Vec<String> = text.lines().map(|line| textwrap::fill(line, COLUMNS)).collect();
        Stream::Output.note(writeln!(output, "{}", lines.join("\n")));
    };
    say(tr!(
        "You approve quorum changes as {name}. Type this line into the operator's terminal yourself. It is valid until you quit here:\n\n    {line}\n",
        name = pairing.name(),
        line = pairing.line()
    ));
    loop {
        say(tr!(
            "Before a quorum change, the operator's screen shows a step and a number. Type both, as in `etcd.promote@master04 48213`, or q to quit:"
        ));
        let Some(line) = read(input).filter(|l| l != "q") else { return };
        let Some((step, number)) = line.split_once(' ').map(|(s, n)| (s.trim(), n.trim())) else {
            say(tr!("Type the step, a space and the 5-digit number."));
            continue;
        };
        let (name, host) = step.split_once('@').map_or((step, None), |(k, h)| (k, Some(HostName::new(h))));
        let is_number = number.len() == 5 && number.bytes().all(|b| b.is_ascii_digit());
        let about = if is_number { catalog::about(name) } else { None };
        let Some(about) = about else {
            say(tr!(
                "Unknown step, or the number does not have 5 digits. Do not approve a step that is not described here."
            ));
            continue;
        };
        let text = texts::text(about.kind);
        say(format!("\n{}\n\n{}\n", texts::title(about.kind, host.as_ref()), text.what));
        say(tr!(
            "Rollback window: {until}.\nRollback impact: {cost}.\n\nThis step changes quorum. Check that \
             the operator's screen shows the same step and host.\nType yes to approve:",
            until = text.undo.until,
            cost = text.undo.cost
        ));
        match read(input).as_deref() {
            Some("yes") => {
                let code = pairing.code(step, number);
                say(tr!("\nCode: {first} {last}\n", first = &code[..3], last = &code[3..]));
            }
            Some(_) => say(tr!("Not approved.\n")),
            None => return,
        }
    }
}

/// Next line without control characters; `None` at the end of the input.
fn read(input: &mut impl BufRead) -> Option<String> {
    let mut line = String::new();
    match input.read_line(&mut line) {
        Ok(0) | Err(_) => None,
        Ok(_) => Some(clean::line(line.trim())),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::StepId;

    fn said(pairing: &Pairing, typed: &str) -> String {
        let mut out = Vec::new();
        talk(pairing, &mut typed.as_bytes(), &mut out);
        String::from_utf8(out).unwrap()
    }

    #[test]
    fn a_code_comes_after_reading_and_agreeing_and_fits_that_question() {
        let pairing = Pairing::new("wang").unwrap();
        let text = said(&pairing, "etcd.promote@master04 48213\nyes\nq\n");
        let code: String = text.lines().find_map(|l| l.strip_prefix("Code: ")).unwrap().into();
        let step = StepId { kind: "etcd.promote", host: Some(HostName::new("master04")) };
        let there = Pairing::parse(&pairing.line()).unwrap();
        assert_eq!(there.check(&step, "48213", &code).unwrap().name(), "wang");
        assert!(text.contains("master04") && text.contains("changes quorum"), "{text}");
    }

    #[test]
    fn anything_but_yes_to_a_known_step_makes_no_code() {
        let pairing = Pairing::new("wang").unwrap();
        for typed in [
            "etcd.promote@master04 48213\ny\n",
            "etcd.promote@master04 48213\n",
            "rm.all@x 48213\nyes\n",
            "etcd.promote@x 4821\nyes\n",
            "yes\n",
        ] {
            assert!(!said(&pairing, typed).contains("Code:"), "{typed}");
        }
    }
}
