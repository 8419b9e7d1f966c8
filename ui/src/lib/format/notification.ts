// Addresses for notifications and the mail server, in the syntax of their settings.

export type TargetKind = "ntfy" | "mail" | "webhook";

const PREFIXES = { ntfy: "ntfy:", mail: "mailto:", webhook: "" } as const;
/** Server of a topic that is given by its name alone. */
const NTFY_SERVER = "https://ntfy.sh/";

/** Reference to the secret that holds a credential of a setting. */
const REFERENCE = /\$\{alerts\.\w+\/\w+\}$/u;

/**
 * Splits a word of `alerts.notify` into its kind and its address. The start of the secret's random
 * name tells the addresses of one server apart, as it does in problems.
 */
export function parseTarget(target: string): { kind: TargetKind; address: string } {
  const kind = (["ntfy", "mail"] as const).find((kind) => target.startsWith(PREFIXES[kind]));
  const address = target.slice(PREFIXES[kind ?? "webhook"].length).replace(REFERENCE, "…");
  const id = /_(\w{1,4})\w*\}$/u.exec(target)?.[1];
  return { kind: kind ?? "webhook", address: id === undefined ? address : `${address} (${id})` };
}

/** Returns the word of `alerts.notify` for a typed address; undefined if the address is invalid. */
export function targetText(kind: TargetKind, typed: string): string | undefined {
  const text = typed.trim();
  const address = kind === "ntfy" && /^[\w-]+$/u.test(text) ? NTFY_SERVER + text : text;
  const pattern = kind === "mail" ? /^\w[\w.+-]*@[\w.+-]+$/u : /^https?:\/\/[\w[][!-~]*$/u;
  return pattern.test(address) ? PREFIXES[kind] + address : undefined;
}

export type MailServer = {
  /** `smtps` begins with TLS, and `smtp` uses STARTTLS. */
  scheme: "smtps" | "smtp";
  /** Host, with an optional port. */
  host: string;
  user: string;
  password: string;
  from: string;
};

export function parseMailServer(text: string): MailServer {
  const [, scheme, user = "", password = "", host = "", from = ""] =
    /^(smtps?):\/\/(?:([^:]*):(.*?)@)?([^@?]*)(?:\?from=(.*))?$/u.exec(text) ?? [];
  return {
    scheme: scheme === "smtp" ? "smtp" : "smtps",
    host,
    user: decode(user),
    password: decode(password),
    from,
  };
}

export function mailServerText({ scheme, host, user, password, from }: MailServer): string {
  const encoded = REFERENCE.test(password) ? password : encodeURIComponent(password);
  const login = user === "" ? "" : `${encodeURIComponent(user)}:${encoded}@`;
  return `${scheme}://${login}${host.trim()}${from.trim() === "" ? "" : `?from=${from.trim()}`}`;
}

/** Decodes percent escapes. A text with a stray percent sign stays as it is. */
function decode(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}
