<!-- @component Model servers on this computer that can be shared with the cluster. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import { pluralize } from "$lib/format/number";
  import type { ModelOffer } from "$lib/ipc/bindings";

  type Props = {
    offers: readonly ModelOffer[];
    /** Reason why agents cannot be started. */
    reason: string | null;
    onshare: (offer: ModelOffer) => unknown;
  };
  const { offers, reason, onshare }: Props = $props();
</script>

<ul>
  {#each offers as offer (offer.port)}
    <li>
      <div>
        <strong>{offer.spec.name}</strong>
        <span class="quiet" title={offer.models.join(", ")}>
          ·
          {pluralize(offer.models.length, "model")} at port {offer.port}
        </span>
      </div>
      <Button small {reason} aria-label="Share {offer.spec.name}" onclick={() => onshare(offer)}>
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
