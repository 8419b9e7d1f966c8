//! Subscriptions over a WebSocket, which keep the panel up to date.
//!
//! A client subscribes to topics. Each subscription has a task that queues *frames*, the updates of
//! its topic, and each message to the client is a list of frames. The sockets for jobs and for MCP
//! share the authentication and the upgrade of this module.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use axum::{
    extract::{
        FromRequestParts as _, Request, State,
        ws::{Message, WebSocket, WebSocketUpgrade},
    },
    http::{HeaderMap, header},
    response::{IntoResponse as _, Response},
};
use futures::FutureExt as _;
use serde::Deserialize;
use tokio::{
    sync::mpsc,
    task::{AbortHandle, JoinSet},
    time::sleep,
};

use super::{HttpState, auth};
use crate::{
    base::json::to_json,
    control::{ApiResult, Control, ErrorCode, Frame, Viewport},
};

/// Maximum number of subscriptions per socket; enough for every topic, and a log in each pane of a
/// screen.
const MAX_SUBSCRIPTIONS: usize = 64;
/// Maximum size of a client message in bytes; fits the ids of all rows on a tall screen.
pub(super) const MAX_MESSAGE_LEN: usize = 32 << 10;
/// Maximum number of frames waiting for the socket; a subscription computes a frame only after the
/// queue has accepted the previous frame.
const QUEUE_CAPACITY: usize = 16;
/// Time to collect frames for one message. Topics often change together, and the page redraws once
/// per message.
const BATCH_DELAY: Duration = Duration::from_millis(20);

/// Message of a client.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
enum ClientMessage {
    /// Subscribes to a topic.
    Subscribe {
        /// Id of the subscription, chosen by the client.
        id: u64,
        topic: String,
        #[serde(default)]
        params: serde_json::Value,
    },
    /// Sets the visible rows of a subscription by `id`; without `rows`, all rows are visible.
    See { id: u64, rows: Option<Vec<String>> },
    /// Ends a subscription.
    Unsubscribe(u64),
}

/// Opens a socket for subscriptions.
pub(super) async fn open(
    State(shared): State<Arc<HttpState>>,
    request: Request,
) -> ApiResult<Response> {
    upgrade(shared, request, MAX_MESSAGE_LEN, serve_socket).await
}

/// Opens a socket for a client that sends the token of the node among the WebSocket protocols.
///
/// # Errors
///
/// Fails without a valid token, and for the token of a program.
pub async fn upgrade<F: Future<Output = ()> + Send + 'static>(
    shared: Arc<HttpState>,
    request: Request,
    max_message_len: usize,
    serve: impl FnOnce(Arc<HttpState>, WebSocket) -> F + Send + 'static,
) -> ApiResult<Response> {
    let control = authenticate(&shared, request.headers())?;
    auth::require_user(&control)?;

    accept(shared, request, max_message_len, serve).await
}

/// Completes the WebSocket upgrade. The caller must have authenticated the client.
pub(super) async fn accept<F: Future<Output = ()> + Send + 'static>(
    shared: Arc<HttpState>,
    request: Request,
    max_message_len: usize,
    serve: impl FnOnce(Arc<HttpState>, WebSocket) -> F + Send + 'static,
) -> ApiResult<Response> {
    let token_replaced = shared.token.replaced();

    let (mut parts, _) = request.into_parts();
    let upgrade = match WebSocketUpgrade::from_request_parts(&mut parts, &()).await {
        Ok(upgrade) => upgrade.protocols(["covey"]).max_message_size(max_message_len),
        Err(rejection) => return Ok(rejection.into_response()),
    };

    Ok(upgrade.on_upgrade(|socket| async move {
        // The token was valid when the request arrived, but a client could stall the upgrade until
        // after the token is replaced. Such a client must not get a working socket.
        let is_token_current = token_replaced.now_or_never().is_none();
        if is_token_current {
            serve(shared, socket).await;
        }
    }))
}

/// Checks the token in the `Sec-WebSocket-Protocol` header, and returns the control interface with
/// that token's rights.
pub(super) fn authenticate(shared: &HttpState, headers: &HeaderMap) -> ApiResult<Control> {
    // A browser cannot set the `Authorization` header on a WebSocket, so the client offers `covey`
    // as the first protocol, followed by the token.
    let mut protocols = headers
        .get_all(header::SEC_WEBSOCKET_PROTOCOL)
        .iter()
        .filter_map(|value| value.to_str().ok())
        .flat_map(|value| value.split(','))
        .map(str::trim);
    if protocols.next() != Some("covey") {
        return Err(ErrorCode::Unauthorized.into());
    }

    auth::authenticate(shared, protocols)
}

/// Serves a socket until either side closes. Dropping the subscriptions ends them.
async fn serve_socket(shared: Arc<HttpState>, socket: WebSocket) {
    let access_ended = shared.access_ended();
    tokio::select! {
        () = run_socket(shared.control.clone(), socket) => {}
        () = access_ended => {}
    }
}

/// Reads client messages and writes frames. If the client stops reading, both directions pause.
pub(super) async fn run_socket(control: Control, mut socket: WebSocket) {
    let (frames, mut queue) = mpsc::channel(QUEUE_CAPACITY);
    let mut subscriptions =
        SocketSubscriptions { control, frames, tasks: JoinSet::new(), by_id: BTreeMap::new() };

    loop {
        let step = tokio::select! {
            incoming = socket.recv() => match incoming {
                Some(Ok(message)) => subscriptions.on_socket_message(message),
                Some(Err(_)) | None => NextStep::Close,
            },
            // The queue never closes, because `subscriptions` keeps a sender.
            Some(frame) = queue.recv() => NextStep::Send(frame),
            // Reap finished subscription tasks.
            _ = subscriptions.tasks.join_next(), if !subscriptions.tasks.is_empty() => {
                NextStep::Wait
            }
        };

        let mut batch = match step {
            NextStep::Send(frame) => vec![frame],
            NextStep::Wait => continue,
            NextStep::Close => break,
        };

        sleep(BATCH_DELAY).await;
        while let Ok(frame) = queue.try_recv() {
            batch.push(frame);
        }

        let text = to_json(&batch).to_string();
        if socket.send(Message::Text(text.into())).await.is_err() {
            break;
        }
    }
}

/// What the loop of a socket does after an event.
enum NextStep {
    /// Sends this frame, together with any frames that follow shortly.
    Send(Frame),
    /// Waits for the next event.
    Wait,
    Close,
}

/// Subscriptions of a socket.
struct SocketSubscriptions {
    control: Control,
    frames: mpsc::Sender<Frame>,
    tasks: JoinSet<()>,
    by_id: BTreeMap<u64, OpenSubscription>,
}

struct OpenSubscription {
    /// Task that queues the frames of the subscription.
    reader: AbortHandle,
    /// Rows that the client has on its screen.
    viewport: Viewport,
}

impl SocketSubscriptions {
    /// Handles a WebSocket message. A client that breaks the protocol is disconnected.
    fn on_socket_message(&mut self, message: Message) -> NextStep {
        let text = match message {
            Message::Text(text) => text,
            Message::Ping(_) | Message::Pong(_) => return NextStep::Wait,
            Message::Binary(_) | Message::Close(_) => return NextStep::Close,
        };
        let Ok(request) = serde_json::from_str::<ClientMessage>(text.as_str()) else {
            return NextStep::Close;
        };

        match self.on_message(request) {
            Some(error_frame) => NextStep::Send(error_frame),
            None => NextStep::Wait,
        }
    }

    /// Executes a client message; returns an error frame on failure.
    fn on_message(&mut self, message: ClientMessage) -> Option<Frame> {
        self.by_id
            .retain(|_, subscription| !subscription.reader.is_finished());

        match message {
            ClientMessage::Unsubscribe(id) => {
                if let Some(subscription) = self.by_id.remove(&id) {
                    subscription.reader.abort();
                }
                None
            }
            ClientMessage::See { id, rows } => {
                // The subscription may have ended.
                if let Some(subscription) = self.by_id.get(&id) {
                    subscription.viewport.set_visible(rows);
                }
                None
            }
            ClientMessage::Subscribe { id, topic, params } => {
                match self.subscribe(id, &topic, params) {
                    Ok(()) => None,
                    Err(error) => Some(Frame::Error { id, error: error.into() }),
                }
            }
        }
    }

    /// Starts a subscription, which replaces an earlier subscription with the same `id`.
    fn subscribe(&mut self, id: u64, topic: &str, params: serde_json::Value) -> ApiResult<()> {
        if self.by_id.len() >= MAX_SUBSCRIPTIONS {
            let reason = format!("more than {MAX_SUBSCRIPTIONS} subscriptions on one socket");
            return Err(ErrorCode::BadArguments { reason }.into());
        }

        let mut subscription = self.control.subscribe(id, topic, params)?;
        let viewport = subscription.viewport();
        let frames = self.frames.clone();
        let reader = self.tasks.spawn(async move {
            // A slow client builds up no backlog: while we wait for room in the queue, further
            // changes are merged into the next frame.
            while let Some(frame) = subscription.next().await {
                if frames.send(frame).await.is_err() {
                    break;
                }
            }
        });

        if let Some(previous) = self.by_id.insert(id, OpenSubscription { reader, viewport }) {
            previous.reader.abort();
        }

        Ok(())
    }
}
