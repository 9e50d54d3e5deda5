//! The progress and the result of a failover test.

use maud::{Markup, html};
use plans::service_test::TestReport;
use status::last_test::TestResult;

use super::action::Action;
use super::widgets::{Context, Icon, Weight, node_link, quote};

pub fn title(test: &TestReport) -> String {
    let id = &test.resource;
    match (&test.step, test.result) {
        (Some(_), _) => format!("The test of {id} is running."),
        (_, Some(TestResult::Passed)) => format!("{id} has passed the test."),
        (_, Some(TestResult::Incomplete)) => format!("{id} has passed an incomplete test."),
        (_, Some(TestResult::Failed)) => format!("{id} has failed the test."),
        (_, None) => format!("The test of {id} has ended without a result."),
    }
}

pub fn report(test: &TestReport) -> Markup {
    let has_note =
        |node: &String| test.failures.iter().chain(&test.not_tested).any(|it| it.node == *node);
    html! {
        @if let Some(step) = &test.step { p { b { (step) } " The test continues if you close this page." } }
        ul.tested {
            @for node in test.ran_on.iter().filter(|node| !has_note(node)) {
                li { (Icon::Fine) " " (node_link(node)) ": passed" }
            }
            @for it in &test.not_tested {
                li { (Icon::Unchecked) " " (node_link(&it.node)) ": not completely tested. " (it.why) }
            }
            @for it in &test.failures {
                li { span.is-bad { (Icon::Failed) } " " (node_link(&it.node)) ": failed. " (quote(&it.why)) }
            }
        }
    }
}

pub fn cancel_button(context: Context<'_>) -> Markup {
    let action = Action::cancel_test();
    context.button(&action, "Cancel the test", Weight::Normal)
}
