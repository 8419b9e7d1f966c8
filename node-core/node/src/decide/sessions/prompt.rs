//! Requests of sessions as chats with a JSON schema, and the answers of models as responses.

use covey_cluster_logic::sessions::{InvalidOption, SessionRequest};
use serde_json::{Map, Value, json};

/// Field for the reasoning of the model. Models write the fields in the order of the schema, which
/// is alphabetical, so this name puts the reasoning before the conclusion.
const ANALYSIS: &str = "analysis";
/// Maximum length of the reasoning in characters: a few sentences.
const MAX_ANALYSIS: usize = 600;
/// Maximum length of a text in characters. With four bytes each, it fits into a response, and the
/// grammars of llama.cpp allow at most 2,000 repetitions.
const MAX_TEXT: usize = 1_500;
/// Maximum length of an answer that is compared with other answers, in characters.
const MAX_BRIEF_ANSWER: usize = 200;

/// Returns the body of a chat that asks `model` for the response to `request`.
///
/// The prompt names the participant, so that equal models do not count as one conversation.
pub(super) fn chat(
    model: &str,
    participant: &str,
    request: &SessionRequest,
    subject: &str,
) -> Value {
    let (task, mut properties) = task_and_fields(request);
    let analysis = json!({ "type": "string", "maxLength": MAX_ANALYSIS });
    properties.insert(ANALYSIS.to_owned(), analysis);
    let system = format!(
        "You are {participant}, one of several independent participants. {task} Reply with one \
         JSON object. Its first field is \"{ANALYSIS}\": your reasoning in at most three sentences."
    );
    let mut texts = vec![subject.to_owned()];
    texts.extend(request.material());
    json!({
        "model": model,
        "messages": [
            { "role": "system", "content": system },
            { "role": "user", "content": texts.join("\n\n") },
        ],
        "response_format": {
            "type": "json_schema",
            "json_schema": { "name": "response", "strict": true, "schema": object(&properties) },
        },
    })
}

/// Returns the instruction for a request, and the schemas of the fields that it asks for.
fn task_and_fields(request: &SessionRequest) -> (String, Map<String, Value>) {
    let text = |max: usize| json!({ "type": "string", "minLength": 1, "maxLength": max });
    let choice = |options: Value| json!({ "type": "string", "enum": options });
    let (task, field, schema) = match request {
        SessionRequest::Vote { options } => (
            format!("Vote on the message. The field \"option\" is one of {}.", json!(options)),
            "option",
            choice(json!(options)),
        ),
        SessionRequest::Weigh {} => (
            format!(
                "Vote on the message. The field \"vote\" is one of {}.",
                json!(SessionRequest::VOTES)
            ),
            "vote",
            choice(json!(SessionRequest::VOTES)),
        ),
        SessionRequest::Solve { brief: true } => (
            "Answer the message. The field \"answer\" is the final answer alone, as short as \
             possible: a word, a name, a number, yes or no."
                .to_owned(),
            "answer",
            text(MAX_BRIEF_ANSWER),
        ),
        SessionRequest::Solve { brief: false } => (
            "Answer the message. The field \"answer\" is your answer, in at most 200 words."
                .to_owned(),
            "answer",
            text(MAX_TEXT),
        ),
        SessionRequest::Propose { .. } => (
            "Write the text that the message asks for; for a patch or a document without a task, \
             write a review of it. If there are objections to a previous text, revise that text. \
             The field \"proposal\" is your text, in at most 200 words."
                .to_owned(),
            "proposal",
            text(MAX_TEXT),
        ),
        SessionRequest::Review { .. } => (
            "The message has a task or a document, and then a proposed text about it. The field \
             \"verdict\" is \"accept\" if that text is correct and sufficient, and else \"object\"."
                .to_owned(),
            "verdict",
            choice(json!(["accept", "object"])),
        ),
        SessionRequest::Judge { answers } => {
            let points = json!({ "type": "integer", "minimum": 0, "maximum": 100 });
            let scores: Map<String, Value> =
                answers.keys().map(|number| (number.clone(), points.clone())).collect();
            let task = "The message has a task, and then numbered answers. The field \"scores\" is \
                        an object with 0 to 100 points for the number of each answer.";
            (task.to_owned(), "scores", object(&scores))
        }
    };
    (task, Map::from_iter([(field.to_owned(), schema)]))
}

/// Returns the schema of an object with exactly these properties.
fn object(properties: &Map<String, Value>) -> Value {
    let required: Vec<&String> = properties.keys().collect();
    json!({
        "type": "object", "properties": properties, "required": required,
        "additionalProperties": false,
    })
}

/// Converts the text of a model to a response, whose values the protocol then validates. Only the
/// reasoning is shortened to keep the response within `max_len` bytes.
pub(super) fn response(
    request: &SessionRequest,
    text: &str,
    tokens: Option<u64>,
    max_len: usize,
) -> Result<String, InvalidOption> {
    let invalid = || InvalidOption::InvalidJson { reason: "not the requested JSON".to_owned() };
    let fields = find_object(text).ok_or_else(invalid)?;
    let field = |name: &str| fields.get(name).ok_or_else(invalid);
    // Servers that ignore the schema let a model answer with a number or a boolean.
    let text_of = |name: &str| {
        field(name).and_then(|value| match value {
            Value::String(text) => Ok(text.clone()),
            Value::Number(_) | Value::Bool(_) => Ok(value.to_string()),
            Value::Null | Value::Array(_) | Value::Object(_) => Err(invalid()),
        })
    };
    let build = |reason: &str| -> Result<Value, InvalidOption> {
        Ok(match request {
            SessionRequest::Vote { .. } => {
                json!({ "option": text_of("option")?, "reason": reason })
            }
            SessionRequest::Weigh {} => json!({ "vote": field("vote")?, "reason": reason }),
            SessionRequest::Solve { brief: true } => {
                json!({ "answer": text_of("answer")?, "reason": reason, "tokens": tokens })
            }
            SessionRequest::Solve { brief: false } => {
                json!({ "answer": text_of("answer")?, "tokens": tokens })
            }
            SessionRequest::Propose { .. } => {
                json!({ "proposal": text_of("proposal")?, "tokens": tokens })
            }
            SessionRequest::Review { .. } => {
                let (accept, critique) = match (text_of("verdict")?.as_str(), reason) {
                    ("accept", _) => (true, reason),
                    ("object", "") => (false, "no reason given"),
                    ("object", _) => (false, reason),
                    _ => return Err(invalid()),
                };
                json!({ "accept": accept, "critique": critique, "tokens": tokens })
            }
            SessionRequest::Judge { .. } => {
                json!({ "scores": field("scores")?, "reason": reason, "tokens": tokens })
            }
        })
    };
    let mut reason = fields.get(ANALYSIS).and_then(Value::as_str).unwrap_or_default().trim();
    loop {
        let response = build(reason)?.to_string();
        if response.len() <= max_len {
            return Ok(response);
        }
        if reason.is_empty() {
            return Err(InvalidOption::TooLong { max: max_len });
        }
        reason = reason.get(..reason.floor_char_boundary(reason.len() / 2)).unwrap_or_default();
    }
}

/// Returns the JSON object in a text, which may have thoughts before it, and a code fence around it.
fn find_object(text: &str) -> Option<Map<String, Value>> {
    let parse =
        |text: &str| serde_json::from_str(text.get(text.find('{')?..=text.rfind('}')?)?).ok();
    parse(text).or_else(|| parse(text.split_once("</think>")?.1))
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
