<!-- @component Dialog that creates a key for the models, and then shows it once. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Copy from "$design/Copy.svelte";
  import Modal from "$design/Modal.svelte";
  import SelectField from "$design/SelectField.svelte";
  import TextField from "$design/TextField.svelte";
  import { budgetOf, draftOf } from "$lib/format/modelKey";
  import type { NewModelKey } from "$lib/ipc/bindings";
  import { adminReason } from "$lib/state/actions";
  import { cluster } from "$lib/state/cluster.svelte";
  import { modelKeys } from "$lib/state/modelKeys.svelte";
  import { ownerName } from "$lib/state/people";

  import BudgetFields from "./BudgetFields.svelte";

  type Props = { onclose: () => void };
  const { onclose }: Props = $props();

  const OWN = "own";

  let name = $state("");
  let account = $state<string>(OWN);
  let draft = $state.raw(draftOf(null));
  let created = $state.raw<NewModelKey>();
  let fault = $state<string | null>(null);
  let busy = $state(false);

  const others = $derived(cluster.nodes.filter(({ id }) => id !== cluster.self?.id));
  const accounts = $derived({
    [OWN]: { label: "This computer" },
    ...Object.fromEntries(
      others.map((node) => [`owner/${node.id}`, { label: ownerName(node.id) }]),
    ),
  });
  const budget = $derived(budgetOf(draft));
  const reason = $derived.by(() => {
    if (name.trim() === "") return "Enter a name.";
    if (budget === undefined) return "Enter a number of tokens.";
    return busy ? "In progress." : adminReason();
  });

  async function create(event: SubmitEvent) {
    event.preventDefault();
    if (reason !== null || budget === undefined) return;
    busy = true;
    const keyName = name.trim().toLowerCase().replaceAll(/\s+/gu, "-");
    const result = await modelKeys.add(keyName, account === OWN ? null : account, budget);
    busy = false;
    fault = result.ok ? null : result.text;
    if (result.ok) created = result.value;
  }
</script>

<Modal title="Key for the models" {onclose}>
  {#if created === undefined}
    <form id="model-key" class="stack" onsubmit={create}>
      <TextField label="Name" hint="The person or program that gets the key." bind:value={name} />
      <BudgetFields bind:draft />
      {#if others.length > 0 && adminReason() === null}
        <SelectField
          label="Account"
          hint="The key uses the reservations of this account."
          options={accounts}
          bind:value={account}
        />
      {/if}
      {#if fault !== null}<p class="fault" role="alert">{fault}</p>{/if}
    </form>
  {:else}
    <div class="stack">
      <p role="status">Copy the key now: Covey does not show it again.</p>
      <p class="line"><code>{created.key}</code><Copy text={created.key} what="the key" /></p>
      {#each created.addresses as address (address)}
        <p class="line"><code>{address}/v1</code><Copy text="{address}/v1" what={address} /></p>
      {:else}
        <p class="quiet">
          This computer is not on a home network, so other devices can't reach it now.
        </p>
      {/each}
      <p class="quiet">
        The key works with the address of any of your computers. Programs for Anthropic or Ollama
        take the address without /v1. Without https, the key and all chats cross your network
        unencrypted.
      </p>
    </div>
  {/if}
  {#snippet footer()}
    {#if created === undefined}
      <Button onclick={onclose}>Cancel</Button>
      <Button type="submit" form="model-key" look="primary" {reason}>Create key</Button>
    {:else}
      <Button look="primary" onclick={onclose}>Done</Button>
    {/if}
  {/snippet}
</Modal>

<style>
  .stack {
    display: grid;
    gap: var(--space-3);
  }

  .line {
    display: flex;
    align-items: center;
    gap: var(--space-2);
    overflow-wrap: anywhere;
  }

  .fault {
    color: var(--color-text-bad);
  }
</style>
