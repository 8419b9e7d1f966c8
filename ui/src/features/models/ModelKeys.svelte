<!-- @component Keys for the models, each with its usage, its budget and its revocation. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Confirm from "$design/Confirm.svelte";
  import Modal from "$design/Modal.svelte";
  import { budgetOf, describeUsage, draftOf } from "$lib/format/modelKey";
  import { commandLineOf } from "$lib/format/shell";
  import { formatDateTime } from "$lib/format/time";
  import type { ModelKeyView } from "$lib/ipc/bindings";
  import { adminReason } from "$lib/state/actions";
  import { modelKeys } from "$lib/state/modelKeys.svelte";
  import { Place } from "$lib/state/place";

  import BudgetFields from "./BudgetFields.svelte";

  /** Name of the key whose budget is being changed. */
  let edited = $state<string>();
  let draft = $state.raw(draftOf(null));

  const budget = $derived(budgetOf(draft));
  const reason = $derived(budget === undefined ? "Enter a number of tokens." : adminReason());

  function edit(key: ModelKeyView) {
    edited = key.name;
    draft = draftOf(key.budget);
  }

  async function save(event: SubmitEvent) {
    event.preventDefault();
    if (reason !== null || edited === undefined || budget === undefined) return;

    const place = new Place();
    if (await modelKeys.setBudget(edited, budget))
      place.finishDialog(null, () => (edited = undefined));
  }

  $effect(() => modelKeys.follow());
</script>

{#if modelKeys.list?.ok === false}
  <p class="quiet" role="status">{modelKeys.list.text}</p>
{:else if modelKeys.list !== undefined && modelKeys.list.value.length > 0}
  <ul aria-label="Keys for the models">
    {#each modelKeys.list.value as key (`${key.name} ${key.created}`)}
      <li>
        <strong class="clip" title="Key of {formatDateTime(key.created)}">{key.name}</strong>
        <Button small reason={adminReason()} aria-haspopup="dialog" onclick={() => edit(key)}>
          Budget…
        </Button>
        <Confirm
          action="Revoke the key of {key.name}"
          sentence="The key stops working on all computers."
          reason={adminReason()}
          line={commandLineOf("model.revoke_key", key.name)}
          onconfirm={() => modelKeys.revoke(key.name)}
        >
          Revoke…
        </Confirm>
        <p class={key.status === "active" ? "quiet" : "refused"}>{describeUsage(key)}</p>
      </li>
    {/each}
  </ul>
{/if}

{#if edited !== undefined}
  <Modal title="Budget of {edited}" onclose={() => (edited = undefined)}>
    <form id="key-budget" onsubmit={save}><BudgetFields bind:draft /></form>
    {#snippet footer()}
      <Button onclick={() => (edited = undefined)}>Cancel</Button>
      <Button type="submit" form="key-budget" look="primary" {reason}>Save budget</Button>
    {/snippet}
  </Modal>
{/if}

<style>
  ul,
  form {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: var(--space-3);
  }

  ul {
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
  }

  .refused {
    color: var(--color-text-bad);
  }
</style>
