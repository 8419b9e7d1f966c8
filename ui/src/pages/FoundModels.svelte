<!-- @component Model servers of this computer that are not shared yet. A part of the pages Home and Models. -->
<script lang="ts">
  import Section from "$design/Section.svelte";
  import ModelOffers from "$features/models/ModelOffers.svelte";
  import { adminReason } from "$lib/state/actions";
  import { models } from "$lib/state/models.svelte";

  type Props = {
    /** Polling interval of the models, if it may be longer than on the page Models. */
    pollMs?: number;
  };
  const { pollMs }: Props = $props();

  const offers = $derived(models.catalog?.offers ?? []);

  $effect(() => models.start(pollMs));
</script>

{#if offers.length > 0}
  <Section title="Models on this computer, not shared yet" card>
    <ModelOffers
      {offers}
      reason={adminReason()}
      onshare={(offer, key) => models.share(offer, key)}
    />
  </Section>
{/if}
