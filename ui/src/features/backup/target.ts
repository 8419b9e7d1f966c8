// The storage of a backup in forms, and its conversion from and to restic's addresses.

import type { BackupTarget } from "$lib/ipc/bindings";

export type StorageKind = "folder" | "sftp" | "s3" | "rclone";
type Credential = Exclude<keyof BackupTarget, "repository">;
export type Credentials = Record<Credential, string>;

/** Credentials of each kind of storage, with their labels on the recovery sheet. */
export const CREDENTIALS: Record<StorageKind, { key: Credential; label: string }[]> = {
  folder: [],
  sftp: [
    { key: "ssh_password", label: "SSH password" },
    { key: "ssh_key", label: "SSH key" },
    { key: "host_key", label: "Host key" },
  ],
  s3: [
    { key: "access_key_id", label: "Access key ID" },
    { key: "secret_access_key", label: "Secret access key" },
    { key: "region", label: "Region" },
  ],
  rclone: [{ key: "rclone_config", label: "rclone configuration" }],
};

export const NO_CREDENTIALS: Readonly<Credentials> = {
  ssh_password: "",
  ssh_key: "",
  host_key: "",
  access_key_id: "",
  secret_access_key: "",
  region: "",
  rclone_config: "",
};

export type TargetDraft = {
  kind: StorageKind;
  folder: string;
  host: string;
  port: string;
  user: string;
  path: string;
  login: "password" | "new_key" | "own_key";
  /** Key pair that Covey has generated for this form. */
  newKey?: { private_key: string; public_key: string };
  endpoint: string;
  bucket: string;
  remote: string;
  credentials: Credentials;
};

/** Forms in which the node prints addresses. Each group is named after a field of the draft. */
const ADDRESSES = [
  /^sftp:\/\/(?<user>[^/]+)@(?<host>[^/]+):(?<port>\d+)\/(?<path>.*)/u,
  /^sftp:(?<user>[^:]+)@(?<host>[^:]+):(?<path>.*)/u,
  /^s3:(?<endpoint>https?:\/\/[^/]+)\/(?<bucket>.*)/u,
  /^rclone:(?<remote>.*)/u,
  /^(?<folder>.*)/u,
];

/** Returns `true` for storage that is set up from the folders or the settings of one computer. */
export const isOnComputer = (kind: StorageKind): boolean => kind === "folder" || kind === "rclone";

export function kindOf(address: string): StorageKind {
  const kinds = ["sftp", "s3", "rclone"] as const;
  return kinds.find((kind) => address.trim().startsWith(`${kind}:`)) ?? "folder";
}

/** Returns the draft for an address, without credentials. An empty address gives a new draft. */
export function draftOf(address: string): TargetDraft {
  return {
    kind: kindOf(address),
    folder: "",
    host: "",
    port: "22",
    user: "",
    path: "covey-backup",
    login: "password",
    endpoint: "",
    bucket: "",
    remote: "",
    credentials: { ...NO_CREDENTIALS },
    ...ADDRESSES.find((form) => form.test(address))?.exec(address)?.groups,
  };
}

/** Returns the first thing that is missing in the address of a draft, or null. */
export function draftFault(draft: TargetDraft): string | null {
  switch (draft.kind) {
    case "folder":
      if (/^([/\\]|[a-z]:)/iu.test(draft.folder.trim())) return null;
      return "Choose a folder, or enter its full path, such as /mnt/usb/covey.";
    case "sftp":
      if (!/^\d+$/u.test(draft.port.trim())) return "Enter the port as a number, usually 22.";
      if (!/^([^\s:/@]*|\[.+\])$/u.test(draft.host.trim()))
        return "Enter only the server's name or IP address, such as nas.example.org or [fd00::1]. The user, port and folder have their own fields.";
      if ([draft.host, draft.user, draft.path].every(isFilled)) return null;
      return "Enter the server, the user and the folder on the server.";
    case "s3":
      if (/^[^/]*[\s:]/u.test(draft.bucket.trim()))
        return "Enter the bucket's name without s3:// or spaces, such as my-backup.";
      if ([draft.endpoint, draft.bucket].every(isFilled)) return null;
      return "Enter the endpoint and the bucket.";
    case "rclone":
      if (draft.remote.includes(":")) return null;
      return "Enter the remote and the folder with a colon between them, such as drive:covey.";
  }
}

export function targetOf(draft: TargetDraft): BackupTarget {
  const { credentials, login, newKey } = draft;
  const keys = { password: "", new_key: newKey?.private_key ?? "", own_key: credentials.ssh_key };

  return withCredentials(addressOf(draft), {
    ...credentials,
    ssh_password: login === "password" ? credentials.ssh_password : "",
    ssh_key: keys[login],
  });
}

/** Returns the target at `address`, with only the credentials that its kind of storage uses. */
export function withCredentials(address: string, credentials: Credentials): BackupTarget {
  const target: BackupTarget = { repository: address.trim() };

  for (const { key } of CREDENTIALS[kindOf(address)]) {
    // Spaces around a pasted key are an accident, but they may belong to a password.
    const value = key === "ssh_password" ? credentials[key] : credentials[key].trim();
    if (value !== "") target[key] = value;
  }
  return target;
}

function addressOf(draft: TargetDraft): string {
  switch (draft.kind) {
    case "folder":
      return draft.folder;
    case "sftp": {
      const login = `${draft.user.trim()}@${draft.host.trim()}`;
      const port = draft.port.trim();
      const isShort = port === "22" && !login.includes(":");
      return (isShort ? `sftp:${login}:` : `sftp://${login}:${port}/`) + draft.path.trim();
    }
    case "s3":
      return `s3:${draft.endpoint.trim().replace(/\/+$/u, "")}/${draft.bucket.trim()}`;
    case "rclone":
      return `rclone:${draft.remote.trim()}`;
  }
}

const isFilled = (text: string) => text.trim() !== "";
