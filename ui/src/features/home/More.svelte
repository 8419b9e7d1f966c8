<!-- @component Button that counts the hidden rows of a list, and shows or hides them. -->
<script lang="ts">
  import { count } from "$lib/format/number";

  type Props = {
    hidden: number;
    isOpen: boolean;
    /** What holds for all hidden rows, such as "all healthy". */
    note?: string | undefined;
  };
  let { hidden, isOpen = $bindable(), note }: Props = $props();
</script>

{#if hidden > 0}
  <button type="button" aria-expanded={isOpen} onclick={() => (isOpen = !isOpen)}>
    {isOpen ? "Show fewer" : `Show ${count(hidden)} more${note === undefined ? "" : `, ${note}`}`}
  </button>
{/if}

<style>
  button {
    justify-self: start;
    min-height: var(--size-control-small);
    padding: 0 var(--space-2);
    color: var(--color-link);
    font-size: var(--text-small);
  }

  button:hover {
    text-decoration: underline;
  }
</style>
