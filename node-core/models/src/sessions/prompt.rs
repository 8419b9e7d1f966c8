//! Translates between the protocols of sessions and the chats of language models.
//!
//! A request of a protocol, such as a vote, becomes a chat with a JSON schema for the answer. The
//! schema has two fields: the model's reasoning, and its conclusion. The text that comes back is
//! converted to the response that an agent would give. Not every server enforces the schema, so
//! that conversion is lenient.

use covey_cluster_logic::sessions::{InvalidOption, SessionRequest};
use serde_json::{Map, Value, json};

/// Field for the reasoning of the model. Models write the fields in the order of the schema, which
/// is alphabetical, so this name puts the reasoning before the conclusion.
const ANALYSIS: &str = "analysis";
/// Maximum length of the reasoning in characters: a few sentences.
const MAX_ANALYSIS: usize = 600;
/// Maximum length of a text in characters. Such a text fits into a response even at four bytes per
/// character. The limit must also stay below 2,000, because llama.cpp turns the schema into a
/// grammar, which allows at most that many repetitions.
const MAX_TEXT: usize = 1_500;
/// Maximum length of an answer that is compared with other answers, in characters.
const MAX_BRIEF_ANSWER: usize = 200;

/// Instruction for a model, and the field in which the model states its conclusion.
struct Assignment {
    task: String,
    field: &'static str,
    /// JSON schema of `field`.
    schema: Value,
}

/// Returns the body of a chat that asks `model` for the response to `request`.
///
/// The gateway keeps a conversation on one server. The prompt therefore names the participant, so
/// that two participants with the same model don't look like the same conversation.
pub(super) fn chat(
    model: &str,
    participant: &str,
    request: &SessionRequest,
    subject: &str,
) -> Value {
    let Assignment { task, field, schema } = assignment(request);
    let mut properties = Map::new();
    properties.insert(field.to_owned(), schema);
    let analysis = json!({ "type": "string", "maxLength": MAX_ANALYSIS });
    properties.insert(ANALYSIS.to_owned(), analysis);

    let system = format!(
        "You are {participant}, one of several independent participants. {task} Reply with one \
         JSON object. Its first field is \"{ANALYSIS}\": your reasoning in at most three sentences."
    );
    let mut texts = vec![subject.to_owned()];
    // Add what other participants wrote earlier, such as the proposal to review.
    texts.extend(request.material());

    json!({
        "model": model,
        "messages": [
            { "role": "system", "content": system },
            { "role": "user", "content": texts.join("\n\n") },
        ],
        "response_format": {
            "type": "json_schema",
            "json_schema": { "name": "response", "strict": true, "schema": object_schema(&properties) },
        },
    })
}

fn assignment(request: &SessionRequest) -> Assignment {
    match request {
        SessionRequest::Vote { options } => {
            let options = json!(options);
            let task = format!("Vote on the message. The field \"option\" is one of {options}.");
            Assignment { task, field: "option", schema: choice_schema(&options) }
        }
        SessionRequest::Weigh {} => {
            let votes = json!(SessionRequest::VOTES);
            let task = format!("Vote on the message. The field \"vote\" is one of {votes}.");
            Assignment { task, field: "vote", schema: choice_schema(&votes) }
        }
        SessionRequest::Solve { brief: true } => {
            let task = "Answer the message. The field \"answer\" is the final answer alone, as \
                        short as possible: a word, a name, a number, yes or no.";
            let schema = text_schema(MAX_BRIEF_ANSWER);
            Assignment { task: task.to_owned(), field: "answer", schema }
        }
        SessionRequest::Solve { brief: false } => {
            let task =
                "Answer the message. The field \"answer\" is your answer, in at most 200 words.";
            Assignment { task: task.to_owned(), field: "answer", schema: text_schema(MAX_TEXT) }
        }
        SessionRequest::Propose { .. } => {
            let task = "Write the text that the message asks for; for a patch or a document \
                        without a task, write a review of it. If there are objections to a \
                        previous text, revise that text. The field \"proposal\" is your text, in \
                        at most 200 words.";
            Assignment { task: task.to_owned(), field: "proposal", schema: text_schema(MAX_TEXT) }
        }
        SessionRequest::Review { .. } => {
            let task = "The message has a task or a document, and then a proposed text about it. \
                        The field \"verdict\" is \"accept\" if that text is correct and \
                        sufficient, and else \"object\".";
            let schema = choice_schema(&json!(["accept", "object"]));
            Assignment { task: task.to_owned(), field: "verdict", schema }
        }
        SessionRequest::Judge { answers } => {
            let points = json!({ "type": "integer", "minimum": 0, "maximum": 100 });
            let scores: Map<String, Value> = answers
                .keys()
                .map(|number| (number.clone(), points.clone()))
                .collect();

            let task = "The message has a task, and then numbered answers. The field \"scores\" is \
                        an object with 0 to 100 points for the number of each answer.";
            Assignment { task: task.to_owned(), field: "scores", schema: object_schema(&scores) }
        }
    }
}

/// Returns the schema of a text that has between 1 and `max_len` characters.
fn text_schema(max_len: usize) -> Value {
    json!({ "type": "string", "minLength": 1, "maxLength": max_len })
}

/// Returns the schema of a text that is an element of the array `options`.
fn choice_schema(options: &Value) -> Value {
    json!({ "type": "string", "enum": options })
}

/// Returns the schema of an object with exactly these properties.
fn object_schema(properties: &Map<String, Value>) -> Value {
    let required: Vec<&String> = properties.keys().collect();
    json!({
        "type": "object", "properties": properties, "required": required,
        "additionalProperties": false,
    })
}

/// Converts a model's output to the response that an agent would give; the protocol validates its
/// values later. If it exceeds `max_len` bytes, the reasoning is shortened, never the conclusion.
pub(super) fn response(
    request: &SessionRequest,
    text: &str,
    tokens: Option<u64>,
    max_len: usize,
) -> Result<String, InvalidOption> {
    let fields = find_object(text).ok_or_else(invalid_answer)?;
    let mut reason = fields
        .get(ANALYSIS)
        .and_then(Value::as_str)
        .unwrap_or_default()
        .trim();

    // Halve the reasoning until the response fits.
    loop {
        let response = build_response(request, &fields, reason, tokens)?.to_string();
        if response.len() <= max_len {
            return Ok(response);
        }
        if reason.is_empty() {
            return Err(InvalidOption::TooLong { max: max_len });
        }

        let middle = reason.floor_char_boundary(reason.len() / 2);
        reason = reason.get(..middle).unwrap_or_default();
    }
}

/// Builds the response to `request` from the `fields` of a model's answer.
fn build_response(
    request: &SessionRequest,
    fields: &Map<String, Value>,
    reason: &str,
    tokens: Option<u64>,
) -> Result<Value, InvalidOption> {
    Ok(match request {
        SessionRequest::Vote { .. } => {
            json!({ "option": text_field(fields, "option")?, "reason": reason })
        }
        SessionRequest::Weigh {} => {
            let vote = fields.get("vote").ok_or_else(invalid_answer)?;
            json!({ "vote": vote, "reason": reason })
        }
        SessionRequest::Solve { brief: true } => {
            json!({ "answer": text_field(fields, "answer")?, "reason": reason, "tokens": tokens })
        }
        SessionRequest::Solve { brief: false } => {
            json!({ "answer": text_field(fields, "answer")?, "tokens": tokens })
        }
        SessionRequest::Propose { .. } => {
            json!({ "proposal": text_field(fields, "proposal")?, "tokens": tokens })
        }
        SessionRequest::Review { .. } => {
            let accept = match text_field(fields, "verdict")?.as_str() {
                "accept" => true,
                "object" => false,
                _ => return Err(invalid_answer()),
            };

            let critique = if !accept && reason.is_empty() {
                "no reason given"
            } else {
                reason
            };

            json!({ "accept": accept, "critique": critique, "tokens": tokens })
        }
        SessionRequest::Judge { .. } => {
            let scores = fields.get("scores").ok_or_else(invalid_answer)?;
            json!({ "scores": scores, "reason": reason, "tokens": tokens })
        }
    })
}

/// Returns a field of a model's answer as text.
fn text_field(fields: &Map<String, Value>, name: &str) -> Result<String, InvalidOption> {
    let value = fields.get(name).ok_or_else(invalid_answer)?;
    match value {
        Value::String(text) => Ok(text.clone()),
        // Servers that ignore the schema let a model answer with a number or a boolean.
        Value::Number(_) | Value::Bool(_) => Ok(value.to_string()),
        Value::Null | Value::Array(_) | Value::Object(_) => Err(invalid_answer()),
    }
}

fn invalid_answer() -> InvalidOption {
    InvalidOption::InvalidJson { reason: "not the requested JSON".to_owned() }
}

/// Finds the JSON object in a model's output. It may be inside a code fence, and reasoning models
/// put a `<think>` block before it.
fn find_object(text: &str) -> Option<Map<String, Value>> {
    if let Some(fields) = parse_outer_braces(text) {
        return Some(fields);
    }

    // The `<think>` block may contain braces too, so try again without it.
    let (_, answer) = text.split_once("</think>")?;
    parse_outer_braces(answer)
}

/// Parses the part of `text` from its first opening brace to its last closing brace.
fn parse_outer_braces(text: &str) -> Option<Map<String, Value>> {
    let start = text.find('{')?;
    let end = text.rfind('}')?;
    serde_json::from_str(text.get(start..=end)?).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn chat_has_the_whole_subject_and_asks_for_the_reasoning_first() {
        let subject = "+ a line\n".repeat(6_000);

        let body = chat("smol", "model/smol", &vote(), &subject);

        assert_eq!(body["messages"][1]["content"], subject);
        let schema = &body["response_format"]["json_schema"]["schema"];
        assert_eq!(schema["required"], json!(["analysis", "option"]));
        assert_eq!(schema["properties"]["option"]["enum"], json!(["yes", "no"]));
    }

    #[test]
    fn answer_is_found_behind_thoughts_and_in_a_fence() {
        let text = "<think>{hm}</think>```json\n{\"analysis\":\"6 × 7\",\"answer\":42}\n```";

        let result = response(&SessionRequest::Solve { brief: true }, text, Some(9), 1_024);

        assert_eq!(result.unwrap(), r#"{"answer":"42","reason":"6 × 7","tokens":9}"#);
    }

    #[test]
    fn nonsense_is_no_response() {
        let review = SessionRequest::Review { proposal: "text".to_owned() };

        for text in ["", "ACCEPT", "} {", "{}", r#"{"verdict":"maybe"}"#, r#"{"verdict":null}"#] {
            assert!(response(&review, text, None, 1_024).is_err(), "{text}");
        }
    }

    #[test]
    fn long_reasoning_costs_no_ballot() {
        let text = json!({ "analysis": "ü".repeat(5_000), "option": "no" }).to_string();

        let ballot = response(&vote(), &text, None, 1_024).unwrap();

        assert!(ballot.len() <= 1_024 && ballot.starts_with(r#"{"option":"no","#), "{ballot}");
    }

    fn vote() -> SessionRequest {
        SessionRequest::Vote { options: vec!["yes".to_owned(), "no".to_owned()] }
    }
}
