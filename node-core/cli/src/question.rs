//! Implements `covey question`, with which scripts ask people, and people answer.
//!
//! A question asks for an approval, a choice among options, or the fields of a form. It can be
//! answered in the window, on a paired phone, or on the command line.

use std::time::Duration;

use covey_cluster_logic::questions::{AnswerForm, QuestionState, QuestionView};
use covey_node::control::{AnswerQuestion, AskPerson, GetSession, ListQuestions};
use serde_json::Value;

use crate::{
    CliError, CliResult,
    args::{QuestionArgs, QuestionVerb},
    client::{Client, RESPONSE_TIMEOUT},
    find_node, node,
    out::{Out, table},
    session::{WAITING_NOTE, briefing, is_rejection},
    text::{self, NodeNameTable},
};

/// Timeout for submitting an answer. It is long, because the node keeps retrying for half a minute
/// if the cluster is electing a leader.
const ANSWER_TIMEOUT: Duration = Duration::from_mins(1);

pub(super) async fn run(client: &Client, out: &Out, verb: QuestionVerb) -> CliResult<()> {
    match verb {
        QuestionVerb::Ask(args) => ask(client, out, *args).await,
        QuestionVerb::Answer { question, answer: text } => {
            answer(client, out, question, &text).await
        }
        QuestionVerb::Ls => list(client, out).await,
    }
}

/// Asks a question to people, and prints the answer, or the default after a timeout.
async fn ask(client: &Client, out: &Out, args: QuestionArgs) -> CliResult<()> {
    let QuestionArgs { question, options, schema, default, timeout, to, role, key } = args;

    // This form only tells `parse` how to read `--default`. That depends on the variant alone, so
    // the fields are left empty.
    let form = if schema.is_some() {
        AnswerForm::Fields { schema: String::new() }
    } else if options.is_empty() {
        AnswerForm::Approval
    } else {
        AnswerForm::Choice { options: Vec::new() }
    };

    let node = match to {
        Some(to) => Some(find_node::computer_of(client, &to).await?),
        None => None,
    };
    let request = AskPerson {
        question,
        options: if options.is_empty() { None } else { Some(options) },
        schema,
        default: default.map(|text| parse(&form, &text)).transpose()?,
        timeout_ms: Some(text::millis(timeout)),
        node,
        role,
        key,
    };

    out.note(WAITING_NOTE);
    let view = client.request_within(&request, timeout + RESPONSE_TIMEOUT).await?;
    let Some(answer) = &view.answer else {
        let text = format!("nobody answered question {} in time", view.id);
        return Err(CliError::TimedOut(text));
    };

    if view.state == QuestionState::Expired {
        out.note(&format!("nobody answered question {} in time: the default counts", view.id));
    }
    out.result(&view, || answer_text(answer));

    // Exit with 1 on a rejection, so that `covey question ask … && next` stops.
    let is_rejected = *answer == Value::Bool(false) || answer.as_str().is_some_and(is_rejection);
    if is_rejected { Err(CliError::Exit(1)) } else { Ok(()) }
}

async fn answer(client: &Client, out: &Out, question: u64, text: &str) -> CliResult<()> {
    let questions = client.request(&ListQuestions { question: Some(question) }).await?;
    let Some(view) = questions.iter().find(|view| view.id == question) else {
        return Err(CliError::Failed(format!("there is no question {question}")));
    };
    let answer = parse(&view.form, text)?;

    client
        .request_within(&AnswerQuestion { question, answer }, ANSWER_TIMEOUT)
        .await?;
    out.done(&format!("answered question {question}"));
    Ok(())
}

/// Prints all questions, followed by the background that a person needs for each open question.
async fn list(client: &Client, out: &Out) -> CliResult<()> {
    let questions = client.request(&ListQuestions { question: None }).await?;
    let names = node::names_for(client, out).await?;

    let mut paragraphs = vec![question_table(&questions, &names)];
    for question in questions
        .iter()
        .filter(|question| question.state == QuestionState::Open)
    {
        let mut texts: Vec<String> = question.details.iter().cloned().collect();

        // A question that belongs to a session, such as a vote, comes with the others' answers.
        if let Some(session) = question.session
            && let Ok(view) = client.request(&GetSession { session }).await
        {
            texts.extend(briefing(&view, &names));
        }

        if !texts.is_empty() {
            paragraphs.push(format!("Question {}:\n{}", question.id, texts.join("\n\n")));
        }
    }

    out.result(&questions, || paragraphs.join("\n\n"));
    Ok(())
}

fn question_table(questions: &[QuestionView], names: &NodeNameTable) -> String {
    if questions.is_empty() {
        return "No questions yet. Ask one: covey question ask --help".to_owned();
    }

    let rows: Vec<_> = questions
        .iter()
        .map(|question| question_row(question, names))
        .collect();
    let head = [">NUMBER", "STATE", "ASKED BY", "DEADLINE", "QUESTION", "ANSWER", "BY"];
    table(&head, &rows)
}

fn question_row(question: &QuestionView, names: &NodeNameTable) -> Vec<String> {
    let state = match question.state {
        QuestionState::Open => "open",
        QuestionState::Answered => "answered",
        QuestionState::Expired => "expired",
        QuestionState::Withdrawn => "withdrawn",
    };
    let asked_by = match &question.agent {
        Some(agent) => agent.to_string(),
        None => names.person(question.by),
    };

    let answer = match (&question.answer, question.state) {
        (Some(answer), _) => answer_text(answer),
        (None, QuestionState::Open) => choices(&question.form),
        (None, QuestionState::Answered | QuestionState::Expired | QuestionState::Withdrawn) => {
            "none".to_owned()
        }
    };
    let answered_by = match question.answered_by {
        Some(node) => names.people().name_or_you(node, question.answered_on.as_ref()),
        None => String::new(),
    };

    vec![
        question.id.to_string(),
        state.to_owned(),
        asked_by,
        text::format_time(question.deadline),
        question.text.clone(),
        answer,
        answered_by,
    ]
}

/// Lists the possible answers to an open question.
fn choices(form: &AnswerForm) -> String {
    match form {
        AnswerForm::Approval => "approve or reject?".to_owned(),
        AnswerForm::Choice { options } => format!("{}?", options.join(" or ")),
        AnswerForm::Fields { schema } => format!("JSON by {schema}"),
    }
}

fn answer_text(answer: &Value) -> String {
    match answer {
        Value::Bool(true) => "approved".to_owned(),
        Value::Bool(false) => "rejected".to_owned(),
        Value::String(option) => option.clone(),
        fields => fields.to_string(),
    }
}

/// Parses an answer from the command line according to the form of the question.
fn parse(form: &AnswerForm, text: &str) -> CliResult<Value> {
    match form {
        AnswerForm::Approval => match text {
            "approve" | "yes" | "true" => Ok(Value::Bool(true)),
            "reject" | "no" | "false" => Ok(Value::Bool(false)),
            _ => Err(CliError::Usage("the answer is `approve` or `reject`".to_owned())),
        },
        AnswerForm::Choice { .. } => Ok(Value::String(text.to_owned())),
        AnswerForm::Fields { .. } => serde_json::from_str(text)
            .map_err(|error| CliError::Usage(format!("the answer must be a JSON object: {error}"))),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn answer_is_parsed_by_the_form_of_the_question() {
        let options = vec!["no".to_owned(), "later".to_owned()];
        let fields = AnswerForm::Fields { schema: String::new() };

        assert_eq!(parse(&AnswerForm::Approval, "no").unwrap(), json!(false));
        assert_eq!(parse(&AnswerForm::Choice { options }, "no").unwrap(), json!("no"));
        assert_eq!(parse(&fields, r#"{"port":80}"#).unwrap(), json!({ "port": 80 }));
        assert!(parse(&AnswerForm::Approval, "maybe").is_err());
    }
}
