<!-- @component Confirmation before leaving a cluster: lists what moves along and what stays. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Modal from "$design/Modal.svelte";
  import { planLines } from "$lib/format/joining";
  import { count } from "$lib/format/number";
  import type { JoinPlan } from "$lib/ipc/bindings";

  type Props = { plan: JoinPlan; onanswer: (confirmed: boolean) => void };
  const { plan, onanswer }: Props = $props();

  /** True if this computer is the only member, so that the dialog is about joining, not leaving. */
  const alone = $derived(plan.others === 0);
</script>

<Modal
  title={alone ? "Join another cluster?" : `Leave ${plan.cluster_name}?`}
  onclose={() => onanswer(false)}
>
  <p>
    {alone
      ? "Data of this computer moves along or is archived:"
      : "This computer becomes a separate cluster:"}
  </p>
  <ul>
    {#each planLines(plan) as line (line.what)}
      <li><strong>{line.what}</strong> {line.fate}: <span class="names">{line.names}</span></li>
    {/each}
    <li><strong>Events of this computer ({count(plan.events)})</strong> move along</li>
    {#if plan.others > 0}
      <li><strong>Other members ({count(plan.others)})</strong> keep running</li>
    {/if}
  </ul>
  <p class="quiet">
    If the other cluster already uses a name, it keeps its own data, and Activity shows the
    conflict. You can restore archives under Computers, Roles and invites.
  </p>
  {#snippet footer()}
    <Button onclick={() => onanswer(false)}>Cancel</Button>
    <Button look={alone ? "primary" : "danger"} onclick={() => onanswer(true)}>
      {alone ? "Join" : "Leave"}
    </Button>
  {/snippet}
</Modal>

<style>
  ul {
    display: grid;
    gap: var(--space-1);
    margin: var(--space-3) 0;
    padding-left: var(--space-4);
    list-style: disc;
  }

  .names {
    color: var(--color-text-soft);
    overflow-wrap: anywhere;
  }
</style>
