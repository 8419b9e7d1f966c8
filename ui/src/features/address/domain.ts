// Form for the domain, and its request.

import type { DnsProviderView, DomainView, SetDomain } from "$lib/ipc/bindings";

const LETS_ENCRYPT = "https://acme-v02.api.letsencrypt.org/directory";

export type DomainDraft = {
  domain: string;
  /** Id of the DNS provider; empty until one is chosen. */
  provider: string;
  /** Values of the provider's fields by their keys, including the secret ones. */
  values: Record<string, string>;
  /** ACME directory; empty for Let's Encrypt. */
  acmeUrl: string;
  acmeRoot: string;
};

/** Returns the form values of a domain, or the empty ones. The node never returns a secret. */
export function domainDraft(view: DomainView | null): DomainDraft {
  return {
    domain: view?.name ?? "",
    provider: view?.provider ?? "",
    values: { ...view?.options },
    acmeUrl: view === null || view.acme_url === LETS_ENCRYPT ? "" : view.acme_url,
    acmeRoot: "",
  };
}

/** Returns the reason why the form cannot be sent yet, or null. */
export function draftReason(draft: DomainDraft, provider?: DnsProviderView): string | null {
  if (draft.domain.trim() === "") return "Enter your domain.";
  if (provider === undefined) return "Choose your DNS provider.";

  const missing = provider.fields.find(
    (field) => field.default === null && !draft.values[field.key]?.trim(),
  );
  return missing === undefined ? null : `Fill in “${missing.label}”.`;
}

/** Builds the request. Every member can read its options, so secret fields are kept apart. */
export function domainRequest(draft: DomainDraft, provider?: DnsProviderView): SetDomain {
  const options: Record<string, string> = {};
  const secrets: Record<string, string> = {};
  for (const { key, is_secret } of provider?.fields ?? []) {
    const value = draft.values[key]?.trim();
    if (value) (is_secret ? secrets : options)[key] = value;
  }

  const acme_url = draft.acmeUrl.trim() || null;
  const acme_root = acme_url === null ? null : draft.acmeRoot.trim() || null;
  return {
    domain: draft.domain.trim(),
    provider: draft.provider,
    options,
    secrets,
    acme_url,
    acme_root,
  };
}

/** Returns the choices of the field for the provider. */
export function providerOptions(providers: readonly DnsProviderView[]) {
  const options: Record<string, { label: string; hint?: string }> = {
    "": {
      label: "Choose…",
      hint: "Where you edit your domain's DNS records. If yours is missing, delegate a subdomain to deSEC, which is free.",
    },
  };
  for (const { id, name, is_tested } of providers) {
    const hint = `Covey hasn't been tested with a real account at ${name}.`;
    options[id] = is_tested ? { label: name } : { label: `${name} (untested)`, hint };
  }
  return options;
}
