// Back end of a browser: commands by POST, frames over one WebSocket.

import { type Backend, CommandFault, isRecord, type LinkState, SILENCE_MS } from "./backend";
import { createNodeCheck, type Responder } from "./proof";
import { type CommandName, type Commands, type Frame, isChange } from "./protocol";

type Reader = {
  topic: string;
  params: unknown;
  /** Ids of the visible rows; null means all rows. */
  visibleRows: readonly string[] | null;
  onFrame: (frame: Frame<never>) => void;
  onFault: ((fault: CommandFault) => void) | undefined;
};

/** Name of the token in the storage of a tab, and of the channel between tabs. */
const TOKEN_KEY = "covey.token";
/** Initial reconnect delay, which doubles up to {@link MAX_RECONNECT_DELAY_MS}. */
const INITIAL_RECONNECT_DELAY_MS = 500;
const MAX_RECONNECT_DELAY_MS = 10_000;
/** Interval of the checks for silence. */
const SILENCE_CHECK_INTERVAL_MS = 5_000;
/** Timeout of a read: the node's own timeout plus a margin, as on the command line. */
const COMMAND_TIMEOUT_MS = 15_000;
/** Timeout of a command that waits: the longest wait that the node permits, plus the margin. */
const LONG_COMMAND_TIMEOUT_MS = 3_600_000 + COMMAND_TIMEOUT_MS;
/** Reads that wait for an event, or that go through many files. */
const LONG_READS: readonly CommandName[] = [
  "agent.result",
  "agent.state",
  "backup.agents",
  "backup.files",
  "backup.open",
  "backup.plan",
  "data.diff",
  "data.edits",
  "data.files",
  "event.follow",
  "import.plan",
  "lease.watch",
  "name.wait",
  "session.wait",
  "stack.plan",
  "stack.preview_adoptions",
  "stack.preview_release",
  "task.wait",
  "variable.watch",
  "workflow.get",
];

/** Number of attempts for a command that only reads. */
const READ_ATTEMPTS = 3;

/**
 * Sends a command, and repeats it after a network error if it only reads. Chromium aborts new
 * connections, even on loopback, when an address of the computer changes, as when a container starts.
 */
export async function sendWithRetries<T>(name: CommandName, send: () => Promise<T>): Promise<T> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await send();
    } catch (error) {
      // `fetch` reports a network error as a `TypeError`.
      if (!(error instanceof TypeError) || isChange(name) || attempt === READ_ATTEMPTS) throw error;
    }
  }
}

/**
 * Returns the timeout of a command, in milliseconds. Every change gets the long timeout, because
 * the node aborts a command when its request is dropped.
 */
export const timeoutOf = (name: CommandName): number =>
  isChange(name) || LONG_READS.includes(name) ? LONG_COMMAND_TIMEOUT_MS : COMMAND_TIMEOUT_MS;

/** Creates the back end. A paired device passes its key, and its own check of the node. */
export function webBackend(initialToken: string, deviceCheck?: () => Promise<Responder>): Backend {
  let token = initialToken;
  const subscriptions = new Map<number, Reader>();
  const listeners = new Set<(state: LinkState) => void>();
  let state: LinkState = { kind: "connecting" };
  let socket: WebSocket | undefined;
  let attempt = 0;
  let nextId = 1;
  let reconnectTimer: ReturnType<typeof setTimeout> | undefined;
  let lastFrameAt = 0;
  /** True while the page closes and sends its last requests. */
  let isPageClosing = false;
  let checkResponder = deviceCheck ?? createNodeCheck(token);

  const setState = (next: LinkState): void => {
    state = next;
    for (const listener of listeners) listener(next);
  };

  const send = (message: unknown): void => {
    if (socket?.readyState === WebSocket.OPEN) socket.send(JSON.stringify(message));
  };

  const sendSubscribe = (id: number, { topic, params, visibleRows }: Reader): void => {
    send({ subscribe: { id, topic, params } });
    if (visibleRows !== null) send({ see: { id, rows: visibleRows } });
  };

  const verifyAndConnect = async (): Promise<void> => {
    clearTimeout(reconnectTimer);
    const checkedToken = token;
    const responder = await checkResponder();
    if (socket !== undefined || checkedToken !== token) return;
    if (responder === "node") connect();
    else if (responder === "nobody") scheduleReconnect();
    else {
      // The token was replaced, or another program has taken the port. A reload would load that
      // program's page, which could then read the stored token.
      sessionStorage.removeItem(TOKEN_KEY);
      setState({ kind: "refused" });
    }
  };

  const connect = (): void => {
    const scheme = location.protocol === "https:" ? "wss" : "ws";
    const newSocket = new WebSocket(`${scheme}://${location.host}/api/subscribe`, ["covey", token]);
    socket = newSocket;
    newSocket.onopen = () => {
      attempt = 0;
      lastFrameAt = Date.now();
      setState({ kind: "live" });
      for (const [id, reader] of subscriptions) sendSubscribe(id, reader);
    };
    newSocket.onmessage = (event: MessageEvent<string>) => {
      lastFrameAt = Date.now();
      for (const frame of JSON.parse(event.data) as unknown[]) dispatchFrame(frame);
    };
    newSocket.onclose = () => {
      if (socket === newSocket) scheduleReconnect();
    };
  };

  const dispatchFrame = (frame: unknown): void => {
    if (!isRecord(frame) || typeof frame["id"] !== "number") return;
    const reader = subscriptions.get(frame["id"]);
    if (frame["kind"] === "error") reader?.onFault?.(CommandFault.from(frame));
    else reader?.onFrame(frame as Frame<never>);
  };

  const scheduleReconnect = (): void => {
    socket = undefined;
    attempt += 1;
    const delayMs = Math.min(
      MAX_RECONNECT_DELAY_MS,
      INITIAL_RECONNECT_DELAY_MS * 2 ** (attempt - 1),
    );
    setState({ kind: "lost", retry_at: Date.now() + delayMs, attempt });
    clearTimeout(reconnectTimer);
    reconnectTimer = setTimeout(() => void verifyAndConnect(), delayMs);
  };

  /** Connects again with the token that replaced the present one. */
  const adoptToken = (next: string): void => {
    token = next;
    checkResponder = createNodeCheck(token);
    sessionStorage.setItem(TOKEN_KEY, token);
    const formerSocket = socket;
    socket = undefined;
    formerSocket?.close();
    void verifyAndConnect();
  };

  const post = async (name: CommandName, args: unknown): Promise<Response> => {
    if (state.kind !== "live" && (await checkResponder()) !== "node") throw new Error("no node");
    return fetch(`/api/command/${name}`, {
      method: "POST",
      headers: { "content-type": "application/json", authorization: `Bearer ${token}` },
      body: JSON.stringify(args),
      keepalive: isPageClosing,
      signal: AbortSignal.timeout(timeoutOf(name)),
    });
  };

  addEventListener("pagehide", () => (isPageClosing = true));
  addEventListener("pageshow", () => (isPageClosing = false));
  setInterval(() => {
    if (state.kind === "live" && Date.now() - lastFrameAt > SILENCE_MS) socket?.close();
  }, SILENCE_CHECK_INTERVAL_MS);
  if (deviceCheck === undefined) {
    shareToken(
      () => token,
      () => state.kind === "live" || state.kind === "connecting",
    );
  }
  if (token === "") setState({ kind: "refused" });
  else void verifyAndConnect();

  return {
    async call(name, args) {
      let response: Response;
      let text: string;
      try {
        response = await sendWithRetries(name, () => post(name, args));
        text = await response.text();
      } catch (error) {
        if (error instanceof DOMException && error.name === "TimeoutError") {
          throw new CommandFault(
            "no_answer",
            "The request timed out. Check whether it worked before you try again.",
          );
        }
        const advice = isChange(name) ? " Check whether it worked before you try again." : "";
        throw new CommandFault("unreachable", `No response from Covey.${advice}`);
      }
      let body: unknown;
      try {
        body = text === "" ? null : JSON.parse(text);
      } catch {
        throw new CommandFault(
          "unreachable",
          `Invalid response from Covey (status ${response.status}).`,
        );
      }
      if (!response.ok) throw CommandFault.from(body ?? { code: "unreachable" });
      if (name === "token.replace" && isRecord(body) && typeof body["token"] === "string") {
        adoptToken(body["token"]);
      }
      return body as Commands[typeof name]["reply"];
    },
    subscribe(topic, params, onFrame, onFault) {
      const id = nextId++;
      const reader: Reader = { topic, params, visibleRows: null, onFrame, onFault };
      subscriptions.set(id, reader);
      sendSubscribe(id, reader);
      return {
        end() {
          subscriptions.delete(id);
          send({ unsubscribe: id });
        },
        see(rows) {
          reader.visibleRows = rows;
          send({ see: { id, rows } });
        },
      };
    },
    onLink(listener) {
      listeners.add(listener);
      listener(state);
    },
    retry() {
      if (state.kind === "lost") void verifyAndConnect();
    },
  };
}

/**
 * Exchanges the token between tabs of this origin, because a tab opened from a link has no token.
 * Such a tab posts null, and tabs whose link to the node is up respond with the token.
 */
function shareToken(currentToken: () => string, isLinked: () => boolean): void {
  const channel = new BroadcastChannel(TOKEN_KEY);
  channel.onmessage = ({ data }: MessageEvent<string | null>) => {
    const token = currentToken();
    if (token !== "" && data === null && isLinked()) channel.postMessage(token);
    if (token === "" && data !== null) {
      sessionStorage.setItem(TOKEN_KEY, data);
      location.reload();
    }
  };
  if (currentToken() !== "") return;
  channel.postMessage(null);
  // A pasted address that differs only by its token does not load the page again.
  addEventListener("hashchange", () => {
    if (takeToken() !== "") location.reload();
  });
}

/** Removes the token from the address bar, so that it is neither copied nor kept in the history. */
export function takeToken(): string {
  const fragment = new URLSearchParams(location.hash.replace(/^#/, ""));
  const urlToken = fragment.get("token");
  if (urlToken !== null) {
    sessionStorage.setItem(TOKEN_KEY, urlToken);
    history.replaceState(null, "", location.pathname + location.search);
  }
  return urlToken ?? sessionStorage.getItem(TOKEN_KEY) ?? "";
}
