<!-- @component Fourth step: the wildcard DNS record to create, and the result of its lookup. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Copy from "$design/Copy.svelte";
  import Note from "$design/Note.svelte";
  import Properties from "$design/Properties.svelte";
  import type { Tone } from "$design/tone";
  import type { DomainCheck, RecordState } from "$lib/ipc/bindings";
  import type { Result } from "$lib/state/commands";
  import { followRecord } from "$lib/state/virtualAddresses.svelte";

  import Card from "./Card.svelte";

  type Props = { domain: string | undefined; ip: string | undefined };
  const { domain, ip }: Props = $props();

  const TONES = {
    correct: "ok",
    no_address: "idle",
    missing: "active",
    wrong: "bad",
    filtered: "bad",
    unknown: "warn",
  } as const satisfies Record<RecordState, Tone>;

  let result = $state.raw<Result<DomainCheck>>();
  let manualChecks = $state(0);

  /** Changes only when a new lookup is due, unlike the props, which each poll invalidates. */
  const lookupKey = $derived(domain && ip && `${domain} ${ip} ${manualChecks}`);
  const recordExists = $derived(result?.ok && ["correct", "filtered"].includes(result.value.state));

  $effect(() => {
    result = undefined;
    if (lookupKey === undefined) return;
    return followRecord((next) => (result = next));
  });
</script>

<Card title="4. DNS record">
  {#snippet buttons()}
    {#if lookupKey !== undefined}<Button small onclick={() => manualChecks++}>
        Check again
      </Button>{/if}
  {/snippet}
  {#if domain === undefined}
    <p class="quiet">
      With a domain, you create one record at your DNS provider, and Covey checks it.
    </p>
  {:else if ip === undefined}
    <Note tone="warn">
      The names under {domain} don't work until you choose an address in step 1.
    </Note>
  {:else}
    <div role="status">
      {#if result === undefined}
        <Note tone="moving">Checking that *.{domain} points to {ip}…</Note>
      {:else if result.ok}
        <Note tone={TONES[result.value.state]}>{result.value.text}</Note>
      {:else}
        <Note tone="warn">{result.text}</Note>
      {/if}
    </div>
    {#if result !== undefined && !recordExists}
      <Properties>
        <dt>Type</dt>
        <dd><code>A</code></dd>
        <dt>Name</dt>
        <dd><code>*.{domain}</code><Copy text="*.{domain}" what="the name of the record" /></dd>
        <dt>Value</dt>
        <dd><code>{ip}</code><Copy text={ip} what="the value of the record" /></dd>
      </Properties>
      <p class="quiet">
        Many providers add your domain to the name, so enter only the part before it. A new record
        can take a few minutes. This page keeps checking.
      </p>
    {/if}
  {/if}
</Card>

<style>
  dd {
    display: flex;
    align-items: center;
    gap: var(--space-1);
  }
</style>
