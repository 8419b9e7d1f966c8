<!-- @component Dialog that chooses the readers of a secret. -->
<script lang="ts">
  import { untrack } from "svelte";

  import Button from "$design/Button.svelte";
  import Modal from "$design/Modal.svelte";
  import AudienceField from "$features/audience/AudienceField.svelte";
  import type { SecretView } from "$lib/ipc/bindings";
  import { Place } from "$lib/state/place";
  import { secrets } from "$lib/state/secrets.svelte";

  type Props = { secret: SecretView; onclose: () => void };
  const { secret, onclose }: Props = $props();

  let audience = $state.raw(untrack(() => secret.audience));
  let error = $state<string>();

  async function save() {
    const place = new Place();
    error = await secrets.share(secret.name, audience);
    place.finishDialog(error, onclose);
  }
</script>

<Modal title="Readers of {secret.name}" {onclose}>
  <div>
    <AudienceField label="Who can read it" owner={secret.owner} bind:audience />
    <p class="quiet">
      Agents and jobs with this secret start only on these computers. If you remove a computer,
      change the secret, because that computer could have kept a copy.
    </p>
    {#if error}<p role="alert">{error}</p>{/if}
  </div>
  {#snippet footer()}
    <Button onclick={onclose}>Cancel</Button>
    <Button look="primary" onclick={save}>Save</Button>
  {/snippet}
</Modal>

<style>
  div {
    display: grid;
    gap: var(--space-4);
  }

  [role="alert"] {
    color: var(--color-text-bad);
  }
</style>
