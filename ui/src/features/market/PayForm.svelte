<!-- @component Issue or transfer of credits. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Field from "$design/Field.svelte";
  import TextField from "$design/TextField.svelte";
  import { findAccount, formatAccount } from "$lib/format/market";
  import type { Account } from "$lib/ipc/bindings";
  import { ownerName } from "$lib/state/people";
  import { Place } from "$lib/state/place";

  type PayCommand = "ledger.issue" | "ledger.transfer";
  type Props = {
    nodes: readonly { id: string; name: string; person?: string }[];
    agents: readonly { id: string }[];
    /** Id of this node. */
    me: string;
    mayIssue: boolean;
    mayPay: boolean;
    onpay: (
      command: PayCommand,
      to: Account,
      amount: number,
      accountName: string,
    ) => Promise<boolean>;
  };
  const { nodes, agents, me, mayIssue, mayPay, onpay }: Props = $props();

  /** Maximum number of suggested names. */
  const MAX_SUGGESTIONS = 50;

  let to = $state("");
  let text = $state("");
  let busy = $state(false);

  const amount = $derived(Number(text));
  const target = $derived(to.trim() === "" ? `owner/${me}` : findAccount(to.trim(), nodes, agents));
  const suggestions = $derived(
    [
      ...new Set([
        ...nodes.flatMap(({ name, person }) => [person ?? name, name]),
        ...agents.map(({ id }) => id),
      ]),
    ]
      .filter((name) => name.includes(to.trim()))
      .slice(0, MAX_SUGGESTIONS),
  );
  const reason = $derived.by(() => {
    if (target === null) return "Name not found, or not unique.";
    if (busy) return "In progress.";
    const isAmount = text.trim() !== "" && Number.isSafeInteger(amount) && amount > 0;
    return isAmount ? null : "Enter an amount.";
  });

  async function pay(command: PayCommand): Promise<void> {
    if (target === null) return;

    const place = new Place(() => text);
    busy = true;
    const isPaid = await onpay(command, target, amount, formatAccount(target, ownerName));
    busy = false;
    if (isPaid && place.hasSameInput()) text = "";
  }
</script>

<form
  class="pay"
  aria-label="Issue or transfer credits"
  onsubmit={(event) => {
    event.preventDefault();
  }}
>
  <span class="to">
    <Field
      label="Account"
      hint="A person, computer or agent. Leave it empty for yourself."
      fault={target === null ? reason : null}
    >
      {#snippet children({ id, describedby, invalid })}
        <input
          {id}
          list="{id}-known"
          placeholder={ownerName(me)}
          aria-describedby={describedby}
          aria-invalid={invalid}
          autocomplete="off"
          spellcheck="false"
          bind:value={to}
        />
        <datalist id="{id}-known">
          {#each suggestions as name (name)}<option value={name}></option>{/each}
        </datalist>
      {/snippet}
    </Field>
  </span>
  <span class="amount">
    <TextField label="Amount" hint="Whole credits." inputmode="numeric" bind:value={text} />
  </span>
  {#if mayPay && target !== `owner/${me}`}
    <Button {reason} onclick={() => void pay("ledger.transfer")}>Transfer</Button>
  {/if}
  <Button
    reason={mayIssue ? reason : "Only an admin can issue credits."}
    onclick={() => void pay("ledger.issue")}
  >
    Issue
  </Button>
</form>

<style>
  .pay {
    display: flex;
    flex-wrap: wrap;
    gap: var(--space-2);
    align-items: start;
    padding: 0 var(--space-page) var(--space-3);
  }

  /* Aligns the button with the fields, below their labels. */
  .pay > :global(button) {
    margin-top: calc(var(--line-body) + var(--space-1));
  }

  .to {
    flex: 0 1 var(--size-search);
  }

  .amount {
    flex: 0 1 var(--size-field-small);
  }
</style>
