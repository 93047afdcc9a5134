//! The selected step of the plan browser.

use super::{Sheet, plan, question};
use crate::ui::{
    browser::{self, Depth},
    details,
    draw::{Tone, span},
    model::{Model, Page},
    text,
};

pub fn fill<'m>(model: &'m Model, sheet: &mut Sheet<'m>) {
    let run = &model.run;
    let entries = browser::listed(model);
    let Some(entry) = entries.get(browser::selected(model, &entries)) else {
        return sheet.body.prose(trs!("The plan has no steps."), Tone::Dim);
    };
    let title = match run.browser.depth {
        Depth::List | Depth::Step => entry.title(),
        Depth::Script => tr!("Exact script: {title}", title = entry.title()),
    };
    sheet.entitle(&title, Tone::Strong);
    let step = entry.leading();
    let (risk, tone) = details::describe_risk(step.risk(), !step.is_lasting());
    sheet.summary = span(risk, tone);
    if step.took().is_some() {
        let took = entry.steps.iter().filter_map(|step| step.took()).sum();
        sheet.label = span(format!("✓ {}", text::duration(took)), Tone::Good);
    } else if !step.is_done() {
        let expected = plan::time(run, entry.steps.iter().copied());
        sheet.label = span(tr!("takes about {expected}", expected), Tone::Dim);
    }
    if let Some(drawn) = &run.browser.drawn {
        sheet.details = &drawn.lines;
        sheet.commands.push(drawn.commands.as_str().into());
    }
    if let Some(request) = run.asking.as_ref().filter(|_| model.page == Page::Main) {
        question::add_answer(model, request, sheet);
    }
}
