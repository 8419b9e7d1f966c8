<!-- @component Row of a job, schedule or workflow: name, state and actions, above its details. -->
<script lang="ts">
  import type { Snippet } from "svelte";
  import ChevronDown from "@lucide/svelte/icons/chevron-down";
  import ChevronRight from "@lucide/svelte/icons/chevron-right";

  import StatusMark from "$design/StatusMark.svelte";
  import type { Tone } from "$design/tone";

  type Props = {
    name: string;
    mark: { tone: Tone; label: string };
    isOpen: boolean;
    ontoggle: () => void;
    actions: Snippet;
    children: Snippet;
  };
  const { name, mark, isOpen, ontoggle, actions, children }: Props = $props();

  const Chevron = $derived(isOpen ? ChevronDown : ChevronRight);
</script>

<li aria-label={name}>
  <div class="head">
    <button type="button" aria-expanded={isOpen} onclick={ontoggle}>
      <Chevron size={16} aria-hidden="true" /><span>{name}</span>
    </button>
    <StatusMark {...mark} />
    <div class="actions">{@render actions()}</div>
  </div>
  <div class="body">{@render children()}</div>
</li>

<style>
  li {
    padding: var(--space-3) 0;
    border-top: var(--border-thin) solid var(--color-line);
  }

  li:last-child {
    padding-bottom: 0;
  }

  .head,
  .actions,
  button {
    display: flex;
    align-items: center;
  }

  .head,
  .actions {
    flex-wrap: wrap;
    gap: var(--space-1) var(--space-2);
  }

  .actions {
    margin-left: auto;
  }

  button {
    gap: var(--space-1);
    min-height: var(--size-control-small);
    margin-right: var(--space-1);
    font-weight: var(--weight-strong);
    text-align: left;
    overflow-wrap: anywhere;
  }

  .body {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: var(--space-2);
    padding: var(--space-1) 0 0 var(--space-5);
    font-size: var(--text-small);
    overflow-wrap: anywhere;
  }
</style>
