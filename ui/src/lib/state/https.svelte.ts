// Certificates for HTTPS and paired devices, polled while a page shows them.

import { joinList } from "$lib/format/text";
import type { DeviceRole, DeviceView, HttpsView } from "$lib/ipc/bindings";

import { notifyError, type Result, runCommand, tryCommand } from "./commands";
import { notify } from "./notices.svelte";
import { repeat } from "./repeat";

/** Polling interval; a person waits for a device that has scanned its code. */
const POLL_MS = 2_000;

class Https {
  /** Certificates of this computer; undefined until loaded. */
  view = $state.raw<Result<HttpsView>>();

  /** Devices that are paired with this computer; undefined until loaded. */
  devices = $state.raw<Result<readonly DeviceView[]>>();

  /** Polls both. Returns a function that stops polling. */
  follow(): () => void {
    return repeat(
      POLL_MS,
      () => this.#read(),
      (results) => ([this.view, this.devices] = results),
    );
  }

  createAuthority(domains: string[], replace: boolean) {
    return this.#reloadAfter(tryCommand("https.create", { domains, replace }));
  }

  removeAuthority() {
    return this.#reloadAfter(runCommand("Certificate removed", "https.remove", {}));
  }

  addCertificate(pem: string) {
    return this.#reloadAfter(tryCommand("https.add", { pem }));
  }

  removeCertificate(secret: string) {
    return this.#reloadAfter(runCommand("Certificate removed", "secret.remove", { name: secret }));
  }

  pairDevice(name: string, role: DeviceRole, person: string) {
    return tryCommand("device.pair", { name, role, ...(person === "" ? {} : { person }) });
  }

  async revokeDevice(name: string): Promise<void> {
    const result = await this.#reloadAfter(tryCommand("device.revoke", { name }));
    if (!result.ok) return notifyError(result);

    const admins = joinList(result.value.unconfirmed).join("");
    if (admins === "") return notify("ok", `${name} revoked`);
    notify(
      "warn",
      `${name} is revoked here, but may still open the panel on ${admins} until your computers reach each other again.`,
    );
  }

  #read() {
    return Promise.all([tryCommand("https.get", {}), tryCommand("device.list", {})]);
  }

  async #reloadAfter<T>(change: Promise<T>): Promise<T> {
    const result = await change;
    [this.view, this.devices] = await this.#read();
    return result;
  }
}

export const https = new Https();
