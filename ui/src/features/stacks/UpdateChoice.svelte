<!-- @component Choice of the reaction to new images, with the consent that automatic updates need. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import SelectField from "$design/SelectField.svelte";
  import { describePlaces } from "$lib/format/volumes";
  import type { ImagesView, UpdateMode } from "$lib/ipc/bindings";
  import { adminReason } from "$lib/state/actions";
  import { cluster } from "$lib/state/cluster.svelte";
  import { setUpdates } from "$lib/state/images";

  import { UPDATE_MODES } from "./images";

  type Props = { name: string; view: ImagesView; onsaved: () => Promise<void> };
  const { name, view, onsaved }: Props = $props();

  /** Mode that is chosen, but not saved yet. */
  let draft = $state<UpdateMode>();

  const mode = $derived(draft ?? view.mode);
  const needsConsent = $derived(mode === "automatic" && view.obstacles.length > 0);
  const hint = $derived(
    mode === "automatic" && view.updater !== null
      ? `Between 3 and 5 at night, if ${cluster.nodeName(view.updater)} is on. A failed update is undone.`
      : undefined,
  );

  function choose(chosen: UpdateMode) {
    draft = chosen;
    if (!needsConsent) void save();
  }

  async function save() {
    const accepted = mode === "automatic" ? view.unprotected : [];
    await setUpdates(name, { mode, without_rollback: accepted.map((place) => place.name) });
    await onsaved();
    draft = undefined;
  }
</script>

<div>
  <SelectField label="New images" options={UPDATE_MODES} {hint} bind:value={() => mode, choose} />
  {#if needsConsent}
    <p role="status">
      Automatic updates are not on yet. If one fails, Covey can't restore
      {describePlaces(view.obstacles)}.
    </p>
    <Button small reason={adminReason()} onclick={save}>Install at night anyway</Button>
  {/if}
</div>

<style>
  div {
    display: grid;
    justify-items: start;
    gap: var(--space-2);
  }
</style>
