<!-- @component Model servers on this computer that can be shared with the cluster. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Field from "$design/Field.svelte";
  import { pluralize } from "$lib/format/number";
  import type { ModelOffer } from "$lib/ipc/bindings";

  type Props = {
    offers: readonly ModelOffer[];
    /** Reason why agents cannot be started. */
    reason: string | null;
    /** `key` is empty unless the server demands one. */
    onshare: (offer: ModelOffer, key: string) => unknown;
  };
  const { offers, reason, onshare }: Props = $props();

  /** Typed keys, by the ports of their servers. */
  const keys = $state<Record<number, string>>({});
</script>

<ul>
  {#each offers as offer (offer.port)}
    {const needsKey = $derived(offer.spec.secrets.length > 0)}
    {const key = $derived(keys[offer.port]?.trim() ?? "")}
    <li>
      <div>
        <strong>{offer.spec.name}</strong>
        <span class="quiet" title={offer.models.join(", ")}>
          ·
          {pluralize(offer.models.length, "model")} at port {offer.port}
        </span>
        {#if needsKey}
          <Field label="Key of {offer.spec.name}" hint="The server needs an API key.">
            {#snippet children({ id, describedby })}
              <input
                {id}
                type="password"
                aria-describedby={describedby}
                autocomplete="off"
                bind:value={keys[offer.port]}
              />
            {/snippet}
          </Field>
        {/if}
      </div>
      <Button
        small
        reason={needsKey && key === "" ? "Enter the key of the server." : reason}
        aria-label="Share {offer.spec.name}"
        onclick={() => onshare(offer, key)}
      >
        Share
      </Button>
    </li>
  {/each}
</ul>

<style>
  ul {
    display: grid;
    gap: var(--space-2);
  }

  li {
    display: flex;
    align-items: center;
    justify-content: space-between;
    gap: var(--space-3);
  }
</style>
