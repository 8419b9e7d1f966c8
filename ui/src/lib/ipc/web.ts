// Back end of a browser: commands by POST, frames over one WebSocket.

import { type Backend, CommandFault, isRecord, type LinkState, SILENCE_MS } from "./backend";
import { nodeCheck } from "./proof";
import type { CommandName, Commands, Frame } from "./protocol";

type Reader = {
  topic: string;
  params: unknown;
  /** Ids of the visible rows; null: all. */
  seen: readonly string[] | null;
  onFrame: (frame: Frame<never>) => void;
  onFault: ((fault: CommandFault) => void) | undefined;
};

/** Name of the token in the storage of a tab, and of the channel between tabs. */
const TOKEN = "covey.token";
/** Initial reconnect delay, which doubles up to {@link LONGEST_WAIT_MS}. */
const FIRST_WAIT_MS = 500;
const LONGEST_WAIT_MS = 10_000;
/** Interval of the checks for silence. */
const LISTEN_MS = 5_000;
/** Timeout of a command, as on the command line: the limit of the node plus a margin. */
const ANSWER_MS = 15_000;
/** Timeout of a command that waits: the longest wait that the node permits, plus the margin. */
const LONGEST_MS = 3_600_000 + ANSWER_MS;
/**
 * Commands that wait for an agent, a model, a person or an event, or that take many steps. The node
 * aborts a command whose request is dropped.
 */
const WAITING: readonly CommandName[] = [
  "agent.broadcast",
  "agent.call",
  "agent.result",
  "archive.replay",
  "barrier.wait",
  "cluster.join",
  "cluster.leave",
  "data.diff",
  "data.export",
  "data.files",
  "data.get",
  "data.import",
  "data.put",
  "data.restore",
  "data.start",
  "event.follow",
  "lease.acquire",
  "lease.watch",
  "member.revoke",
  "model.chat",
  "name.wait",
  "person.ask",
  "session.wait",
  "task.wait",
  "topic.publish",
  "variable.watch",
  "workflow.get",
];

/** Returns the timeout of a command, in milliseconds. */
export const timeoutOf = (name: CommandName): number =>
  WAITING.includes(name) ? LONGEST_MS : ANSWER_MS;

export function webBackend(token: string): Backend {
  const subscriptions = new Map<number, Reader>();
  const listeners = new Set<(state: LinkState) => void>();
  let state: LinkState = { kind: "connecting" };
  let socket: WebSocket | undefined;
  let attempt = 0;
  let nextId = 1;
  let timer: ReturnType<typeof setTimeout> | undefined;
  let lastFrameAt = 0;
  /** True while the page closes and sends its last requests. */
  let closes = false;
  const answerer = nodeCheck(token);

  const setState = (next: LinkState): void => {
    state = next;
    for (const listener of listeners) listener(next);
  };

  const send = (message: unknown): void => {
    if (socket?.readyState === WebSocket.OPEN) socket.send(JSON.stringify(message));
  };

  const watch = (id: number, { topic, params, seen }: Reader): void => {
    send({ subscribe: { id, topic, params } });
    if (seen !== null) send({ see: { id, rows: seen } });
  };

  const open = async (): Promise<void> => {
    clearTimeout(timer);
    const found = await answerer();
    if (socket !== undefined) return;
    if (found === "node") connect();
    else if (found === "nobody") lost();
    else {
      // A reload would give the stored token to the page of that program.
      sessionStorage.removeItem(TOKEN);
      setState({ kind: "refused" });
    }
  };

  const connect = (): void => {
    const scheme = location.protocol === "https:" ? "wss" : "ws";
    const mine = new WebSocket(`${scheme}://${location.host}/api/subscribe`, ["covey", token]);
    socket = mine;
    mine.onopen = () => {
      attempt = 0;
      lastFrameAt = Date.now();
      setState({ kind: "live" });
      for (const [id, reader] of subscriptions) watch(id, reader);
    };
    mine.onmessage = (event: MessageEvent<string>) => {
      lastFrameAt = Date.now();
      for (const frame of JSON.parse(event.data) as unknown[]) take(frame);
    };
    mine.onclose = () => {
      if (socket === mine) lost();
    };
  };

  const take = (frame: unknown): void => {
    if (!isRecord(frame) || typeof frame["id"] !== "number") return;
    const reader = subscriptions.get(frame["id"]);
    if (frame["kind"] === "error") reader?.onFault?.(CommandFault.from(frame));
    else reader?.onFrame(frame as Frame<never>);
  };

  const lost = (): void => {
    socket = undefined;
    attempt += 1;
    const wait = Math.min(LONGEST_WAIT_MS, FIRST_WAIT_MS * 2 ** (attempt - 1));
    setState({ kind: "lost", retry_at: Date.now() + wait, attempt });
    clearTimeout(timer);
    timer = setTimeout(() => void open(), wait);
  };

  const post = async (name: CommandName, args: unknown): Promise<Response> => {
    if (state.kind !== "live" && (await answerer()) !== "node") throw new Error("no node");
    return fetch(`/api/command/${name}`, {
      method: "POST",
      headers: { "content-type": "application/json", authorization: `Bearer ${token}` },
      body: JSON.stringify(args),
      keepalive: closes,
      signal: AbortSignal.timeout(timeoutOf(name)),
    });
  };

  addEventListener("pagehide", () => (closes = true));
  addEventListener("pageshow", () => (closes = false));
  setInterval(() => {
    if (state.kind === "live" && Date.now() - lastFrameAt > SILENCE_MS) socket?.close();
  }, LISTEN_MS);
  shareToken(token, () => state.kind === "live" || state.kind === "connecting");
  if (token === "") setState({ kind: "refused" });
  else void open();

  return {
    async call(name, args) {
      let response: Response;
      let text: string;
      try {
        response = await post(name, args);
        text = await response.text();
      } catch (error) {
        if (error instanceof DOMException && error.name === "TimeoutError") {
          throw new CommandFault("no_answer", "The request timed out. Its outcome is unknown.");
        }
        throw new CommandFault("unreachable", "No response from the node. Retrying…");
      }
      let body: unknown;
      try {
        body = text === "" ? null : JSON.parse(text);
      } catch {
        throw new CommandFault(
          "unreachable",
          `Invalid response from the node (status ${response.status}).`,
        );
      }
      if (!response.ok) throw CommandFault.from(body ?? { code: "unreachable" });
      return body as Commands[typeof name]["reply"];
    },
    subscribe(topic, params, onFrame, onFault) {
      const id = nextId++;
      const reader: Reader = { topic, params, seen: null, onFrame, onFault };
      subscriptions.set(id, reader);
      watch(id, reader);
      return {
        end() {
          subscriptions.delete(id);
          send({ unsubscribe: id });
        },
        see(rows) {
          reader.seen = rows;
          send({ see: { id, rows } });
        },
      };
    },
    onLink(listener) {
      listeners.add(listener);
      listener(state);
    },
    retry() {
      if (state.kind === "lost") void open();
    },
  };
}

/**
 * Shares the token with other tabs of this origin, which links open without a token, but only while
 * the link to the node is up.
 */
function shareToken(token: string, isLinked: () => boolean): void {
  const others = new BroadcastChannel(TOKEN);
  others.onmessage = ({ data }: MessageEvent<string | null>) => {
    if (token !== "" && data === null && isLinked()) others.postMessage(token);
    if (token === "" && data !== null) {
      sessionStorage.setItem(TOKEN, data);
      location.reload();
    }
  };
  if (token === "") others.postMessage(null);
}

/** Removes the token from the address bar, so that it is neither copied nor kept in the history. */
export function takeToken(): string {
  const fragment = new URLSearchParams(location.hash.replace(/^#/, ""));
  const given = fragment.get("token");
  if (given !== null) {
    sessionStorage.setItem(TOKEN, given);
    history.replaceState(null, "", location.pathname + location.search);
  }
  return given ?? sessionStorage.getItem(TOKEN) ?? "";
}
