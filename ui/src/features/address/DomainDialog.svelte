<!-- @component Dialog for the domain and its DNS provider. Secrets live only as long as it is open. -->
<script lang="ts">
  import { untrack } from "svelte";

  import Field from "$design/Field.svelte";
  import Folded from "$design/Folded.svelte";
  import Note from "$design/Note.svelte";
  import SecretField from "$design/SecretField.svelte";
  import SelectField from "$design/SelectField.svelte";
  import TextField from "$design/TextField.svelte";
  import { domainLine } from "$lib/format/shell";
  import type { DnsProviderView, DomainView } from "$lib/ipc/bindings";
  import type { Result } from "$lib/state/commands";
  import { readDnsProviders, virtualAddresses } from "$lib/state/virtualAddresses.svelte";

  import ChangeDialog from "./ChangeDialog.svelte";
  import { domainDraft, domainRequest, draftReason, providerOptions } from "./domain";

  type Props = { present: DomainView | null; onclose: () => void };
  const { present, onclose }: Props = $props();

  const draft = $state(untrack(() => domainDraft(present)));
  let showsAuthority = $state(draft.acmeUrl !== "");
  let listing = $state.raw<Result<DnsProviderView[]>>();

  const providers = $derived(listing?.ok ? listing.value : []);
  const provider = $derived(providers.find(({ id }) => id === draft.provider));
  const request = $derived(domainRequest(draft, provider));
  const servedDomain = $derived(present?.certificate?.domain);

  void readDnsProviders().then((result) => (listing = result));

  /** Clears the fields, so that the token of one provider is never sent to another. */
  function chooseProvider(id: string) {
    draft.provider = id;
    draft.values = {};
  }
</script>

<ChangeDialog
  title="Your domain"
  action="Get the certificate"
  reason={draftReason(draft, provider)}
  line={domainLine(request)}
  onsend={() => virtualAddresses.setDomain(request)}
  {onclose}
>
  <TextField
    label="Domain"
    hint="A domain that you own. With a subdomain, your other names stay as they are."
    placeholder="home.example.org"
    code
    bind:value={draft.domain}
  />
  {#if servedDomain !== undefined && servedDomain !== request.domain}
    <Note tone="warn">
      Names under {servedDomain} stop working once the new domain has its certificate. You then need to
      pair your phones again.
    </Note>
  {/if}
  <SelectField
    label="DNS provider"
    options={providerOptions(providers)}
    fault={listing?.ok === false ? listing.text : undefined}
    bind:value={() => draft.provider, chooseProvider}
  />
  {#if provider !== undefined}
    {#each provider.fields as { key, label, is_secret, default: fallback } (key)}
      {const Input = $derived(is_secret ? SecretField : TextField)}
      <Input
        {label}
        placeholder={fallback ?? ""}
        bind:value={() => draft.values[key] ?? "", (text) => (draft.values[key] = text)}
      />
    {/each}
    <p class="quiet">
      The token or key must be allowed to edit DNS records, which is how Covey proves that the
      domain is yours. Only admin computers can read it. Covey never shows it, so you enter it for
      each change.
    </p>
  {/if}
  <Folded label="Use another certificate authority" bind:open={showsAuthority}>
    <TextField
      label="ACME directory URL"
      hint="Leave it empty for Let's Encrypt."
      code
      bind:value={draft.acmeUrl}
    />
    {#if request.acme_url !== null}
      <Field
        label="Root certificate"
        hint="Only for a private authority. Paste it as PEM, or leave it empty to keep the one for this URL."
      >
        {#snippet children({ id, describedby })}
          <textarea
            {id}
            aria-describedby={describedby}
            rows="3"
            spellcheck="false"
            bind:value={draft.acmeRoot}></textarea>
        {/snippet}
      </Field>
    {/if}
  </Folded>
  <p>
    By getting the certificate, you accept the
    {#if request.acme_url === null}
      <a href="https://letsencrypt.org/repository/" target="_blank" rel="noopener">
        terms of Let's Encrypt
      </a>. It's free, and lists your domain in public certificate logs.
    {:else}
      terms of that certificate authority.
    {/if}
  </p>
</ChangeDialog>

<style>
  a {
    text-decoration: underline;
  }
</style>
