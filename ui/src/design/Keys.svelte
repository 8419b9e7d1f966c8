<!-- @component A keyboard shortcut, key by key. -->
<script lang="ts">
  import { keysOf } from "./keys";

  type Props = { keys: string };
  const { keys }: Props = $props();

  const isMac = navigator.platform.startsWith("Mac");
  const NAMES: Record<string, string> = {
    mod: isMac ? "⌘" : "Ctrl",
    shift: isMac ? "⇧" : "Shift",
    enter: "Enter",
    escape: "Esc",
  };
  // In a chord, the key is shown in upper case, as printed on the keyboard. A single key keeps its
  // case, because there a capital letter means Shift.
  const caps = $derived(
    keysOf(keys).map(({ key, chord }) => NAMES[key] ?? (chord ? key.toUpperCase() : key)),
  );
</script>

<span class="keys">
  {#each caps as cap, i (i)}<kbd>{cap}</kbd>{/each}
</span>

<style>
  .keys {
    display: inline-flex;
    gap: var(--space-half);
  }

  kbd {
    min-width: var(--space-5);
    padding: 0 var(--space-1);
    border: var(--border-thin) solid var(--color-line);
    border-radius: var(--radius-small);
    background: var(--color-sunken);
    color: var(--color-text-quiet);
    font: var(--weight-normal) var(--text-tiny) / var(--line-body) var(--font-body);
    text-align: center;
  }
</style>
