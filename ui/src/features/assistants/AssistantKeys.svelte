<!-- @component Keys of the assistants of this computer, each with its replacement and revocation. -->
<script lang="ts">
  import Confirm from "$design/Confirm.svelte";
  import Modal from "$design/Modal.svelte";
  import { describeScope } from "$lib/format/assistant";
  import { commandLineOf } from "$lib/format/shell";
  import { formatDateTime } from "$lib/format/time";
  import { adminReason } from "$lib/state/actions";
  import { assistants } from "$lib/state/assistants.svelte";
  import { notifyError } from "$lib/state/commands";

  import NewKey from "./NewKey.svelte";

  let replacement = $state.raw<{ name: string; secret: string }>();

  async function replace(name: string) {
    const result = await assistants.replaceKey(name);
    if (result.ok) replacement = { name, secret: result.value.key };
    else notifyError(result);
  }

  $effect(() => assistants.followKeys());
</script>

{#if assistants.keys?.ok === false}
  <p class="quiet" role="status">{assistants.keys.text}</p>
{:else if assistants.keys !== undefined && assistants.keys.value.length > 0}
  <ul aria-label="Keys of assistants">
    {#each assistants.keys.value as { name, scope, created } (name)}
      <li>
        <strong class="clip" title="Key of {formatDateTime(created)}">{name}</strong>
        <Confirm
          action="Replace the key of {name}"
          sentence="The current key stops working at once. The new key opens the same tools."
          reason={adminReason()}
          line={commandLineOf("assistant.replace_key", name)}
          onconfirm={() => replace(name)}
        >
          Replace…
        </Confirm>
        <Confirm
          action="Revoke the key of {name}"
          sentence="The assistant loses its tools, and its running calls are cancelled."
          line={commandLineOf("assistant.revoke_key", name)}
          onconfirm={() => assistants.revokeKey(name)}
        >
          Revoke…
        </Confirm>
        <p class="quiet">{describeScope(scope)}</p>
      </li>
    {/each}
  </ul>
{/if}

{#if replacement !== undefined}
  <Modal title="New key" onclose={() => (replacement = undefined)}>
    <NewKey {...replacement} />
  </Modal>
{/if}

<style>
  ul {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: var(--space-3);
    margin-top: var(--space-3);
  }

  li {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: 0 var(--space-2);
  }

  strong {
    flex: 1;
    font-weight: var(--weight-medium);
  }

  li p {
    flex-basis: 100%;
    font-size: var(--text-small);
    overflow-wrap: anywhere;
  }
</style>
