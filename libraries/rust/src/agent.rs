//! The builder that collects the handlers of an agent. `server.rs` runs them.

use std::{collections::BTreeMap, fmt, sync::Arc};

use serde::{Serialize, de::DeserializeOwned};
use serde_json::{Value, json};

use crate::{
    BoxFuture,
    changes::Kept,
    client::{Client, decode},
    error::Result,
    panics, params,
};

/// Handler of a message. It returns a panic as an error.
pub(crate) type Handler =
    Arc<dyn Fn(Client, Value) -> BoxFuture<'static, Result<Value>> + Send + Sync>;
pub(crate) type BackgroundTask = Box<dyn FnOnce(Client) -> BoxFuture<'static, Result<()>> + Send>;

/// An agent: add its handlers, and then call [`Self::run`].
#[derive(Default)]
#[must_use = "an agent does nothing until it runs"]
pub struct Agent {
    pub(crate) methods: BTreeMap<String, Handler>,
    /// Descriptions of the methods, as JSON text.
    pub(crate) descriptions: Vec<String>,
    pub(crate) topics: BTreeMap<String, Handler>,
    pub(crate) background: Vec<BackgroundTask>,
    pub(crate) state: Option<&'static dyn Kept>,
    /// Method or topic that got a second handler, which prevents the start.
    pub(crate) duplicate: Option<String>,
}

impl Agent {
    /// Creates an agent without handlers.
    pub fn new() -> Self {
        Self::default()
    }

    /// Adds a method, whose parameters are a struct or `()`. Each call runs in its own task.
    pub fn method<P, R, Work>(
        mut self,
        name: &str,
        description: &str,
        handler: impl Fn(Client, P) -> Work + Send + Sync + 'static,
    ) -> Self
    where
        P: DeserializeOwned + 'static,
        R: Serialize,
        Work: Future<Output = Result<R>> + Send,
    {
        self.descriptions.push(format!(
            r#"{{"name":{},"description":{},"params":{}}}"#,
            json!(name),
            json!(description),
            params::schema::<P>()
        ));
        self.insert(name, erase(params::parse, handler));
        self
    }

    /// Handles a message that only Covey sends, such as `session.offer` or `event.message`. Unlike
    /// a method, it is not announced, and `P` may leave out parameters.
    pub fn on<P, R, Work>(
        mut self,
        message: &str,
        handler: impl Fn(Client, P) -> Work + Send + Sync + 'static,
    ) -> Self
    where
        P: DeserializeOwned + 'static,
        R: Serialize,
        Work: Future<Output = Result<R>> + Send,
    {
        self.insert(message, erase(|params| decode(params, "the message"), handler));
        self
    }

    /// Subscribes to a topic. Its messages are handled one at a time, in the order of arrival.
    pub fn subscribe<Body, Work>(
        mut self,
        topic: &str,
        handler: impl Fn(Client, Body) -> Work + Send + Sync + 'static,
    ) -> Self
    where
        Body: DeserializeOwned + 'static,
        Work: Future<Output = Result<()>> + Send,
    {
        let handler = erase(|params| decode(&params["body"], "the message"), handler);
        if self.topics.insert(topic.to_owned(), handler).is_some() {
            self.duplicate = Some(topic.to_owned());
        }
        self
    }

    /// Adds a task that starts with the agent, and is cancelled when the agent stops. If the task
    /// fails, [`Self::run`] returns its error, so that Covey restarts the agent.
    pub fn background<Work>(mut self, task: impl FnOnce(Client) -> Work + Send + 'static) -> Self
    where
        Work: Future<Output = Result<()>> + Send,
    {
        self.background
            .push(Box::new(|client| Box::pin(async move { task(client).await })));
        self
    }

    fn insert(&mut self, method: &str, handler: Handler) {
        if self.methods.insert(method.to_owned(), handler).is_some() {
            self.duplicate = Some(method.to_owned());
        }
    }
}

impl fmt::Debug for Agent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Agent")
            .field("methods", &self.methods.keys())
            .finish_non_exhaustive()
    }
}

/// Wraps a typed function as a handler of JSON.
fn erase<P: 'static, R, Work>(
    parse: fn(&Value) -> Result<P>,
    function: impl Fn(Client, P) -> Work + Send + Sync + 'static,
) -> Handler
where
    R: Serialize,
    Work: Future<Output = Result<R>> + Send,
{
    let function = Arc::new(function);
    Arc::new(move |client, params| {
        let function = Arc::clone(&function);
        Box::pin(panics::catch(async move {
            let work = function(client, parse(&params)?);
            Ok(serde_json::to_value(work.await?)?)
        }))
    })
}
