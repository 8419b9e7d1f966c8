// Virtual IP addresses, the domain and the addresses of services, polled while a page shows them.

import type { AddressStatus, DomainCheck, SetDomain, SetServiceAddress } from "$lib/ipc/bindings";

import { type Result, runCommand, tryCommand } from "./commands";
import { repeat } from "./repeat";

/** Polling interval; a person waits for a computer on which they have run a command. */
const POLL_MS = 2_000;
/** Interval of the lookups of a DNS record that is not correct yet. One takes up to 8 s. */
const RECORD_POLL_MS = 10_000;

class VirtualAddresses {
  /** Latest status; undefined until loaded. It outlasts a failed poll, and so do open forms. */
  status = $state.raw<AddressStatus>();

  /** Error of the latest poll. */
  fault = $state<string>();

  #lastRequest = 0;

  /** Polls the status. Returns a function that stops polling. */
  follow(): () => void {
    return repeat(
      POLL_MS,
      () => this.#load(),
      () => undefined,
    );
  }

  /** Sets the address of `stack`, or with null that of the cluster. */
  setAddress(ip: string, stack: string | null) {
    return this.#reloadAfter(tryCommand("address.set", stack === null ? { ip } : { ip, stack }));
  }

  removeAddress(stack: string | null) {
    const args = stack === null ? {} : { stack };
    return this.#reloadAfter(runCommand("Address removed", "address.remove", args));
  }

  setDomain(request: SetDomain) {
    return this.#reloadAfter(tryCommand("domain.set", request));
  }

  renewCertificate() {
    return this.#reloadAfter(runCommand("Certificate requested", "domain.renew", {}));
  }

  removeDomain() {
    return this.#reloadAfter(runCommand("Domain removed", "domain.remove", {}));
  }

  changeService(request: SetServiceAddress) {
    return this.#reloadAfter(tryCommand("domain.service", request));
  }

  closeToInternet(name: string) {
    const report = `${name} is closed to the internet`;
    return this.#reloadAfter(runCommand(report, "domain.service", { name, internet: false }));
  }

  async #load(): Promise<void> {
    const request = ++this.#lastRequest;
    const result = await tryCommand("address.status", {});
    // A poll from before a change must not undo that change on the screen.
    if (request !== this.#lastRequest) return;

    this.fault = result.ok ? undefined : result.text;
    if (result.ok) this.status = result.value;
  }

  async #reloadAfter<T>(change: Promise<T>): Promise<T> {
    const result = await change;
    await this.#load();
    return result;
  }
}

export const virtualAddresses = new VirtualAddresses();

export const readDnsProviders = () => tryCommand("domain.providers", {});

/** Looks up the domain's DNS record until it is correct. Returns a function that stops earlier. */
export function followRecord(onResult: (result: Result<DomainCheck>) => void): () => void {
  const stop = repeat(
    RECORD_POLL_MS,
    () => tryCommand("domain.check", {}),
    (result) => {
      if (result.ok && result.value.state === "correct") stop();
      onResult(result);
    },
  );
  return stop;
}
