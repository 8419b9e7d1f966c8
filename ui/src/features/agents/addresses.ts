// Fields of the form for the further addresses of an agent's first port.

import type { Port, PortProtocol } from "$lib/ipc/bindings";

export type AddressDraft = {
  /** Further host names, as a list. */
  hosts: string;
  /** Number at which every computer also serves the port; null: none. */
  published: number | null;
  /** True if a client keeps its replica. */
  affinity: boolean;
};

type AddressFields = Pick<Port, "hosts" | "published" | "affinity">;

/** Host name, with or without a wildcard; the last label begins with a letter. */
const HOST = /^(?:\*\.(?=.*\.))?(?:[a-z\d-]{1,63}\.)*[a-z][a-z\d-]{0,62}$/;
const RESERVED_HOST = /(?:^|\.)local(?:host)?$/;

/** Returns the form values of a port, or the empty ones. */
export function addressDraft(port?: AddressFields): AddressDraft {
  return {
    hosts: (port?.hosts ?? []).join(", "),
    published: port?.published ?? null,
    affinity: port?.affinity ?? false,
  };
}

/** Returns the fields of a port that differ from their defaults. A TCP port has only affinity. */
export function addressFields(draft: AddressDraft, protocol: PortProtocol): AddressFields {
  const affinity = draft.affinity ? { affinity: true } : {};
  if (protocol === "tcp") return affinity;
  const hosts = draft.hosts.toLowerCase().match(/[^\s,]+/g) ?? [];
  const published = draft.published === null ? {} : { published: draft.published };
  return { ...(hosts.length === 0 ? {} : { hosts }), ...published, ...affinity };
}

/** Returns the error of the host names of a port. */
export function hostsFault(port?: AddressFields): string | undefined {
  const invalid = port?.hosts?.find((host) => !HOST.test(host) || RESERVED_HOST.test(host));
  return invalid && `${invalid}: enter a name like photos.home.arpa that doesn't end in .local`;
}

/** Returns the error of the published number of a port. */
export function publishedFault(port?: AddressFields): string | undefined {
  const number = port?.published ?? 1;
  if (!Number.isInteger(number) || number < 1 || number > 65_535) return "From 1 to 65535";
  return number >= 4_700 && number <= 4_709
    ? "Covey uses ports 4700 to 4709. Choose another port"
    : undefined;
}
