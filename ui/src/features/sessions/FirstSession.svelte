<!-- @component Page Sessions before the first session: a card for each use. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Empty from "$design/Empty.svelte";

  import { type Use, USES } from "./uses";

  type Props = {
    /** Reason why this computer may not start a session. */
    reason: string | null;
    onchoose: (use: Use) => void;
  };
  const { reason, onchoose }: Props = $props();
</script>

<Empty
  title="No sessions yet"
  text="Ask several people or models the same question. Covey saves their answers as a session."
>
  <ul>
    {#each USES as { id, label, text } (id)}
      <li>
        <Button look="primary" {reason} aria-haspopup="dialog" onclick={() => onchoose(id)}>
          {label}…
        </Button>
        <p class="quiet">{text}</p>
      </li>
    {/each}
  </ul>
</Empty>

<style>
  ul {
    display: flex;
    flex-wrap: wrap;
    justify-content: center;
    gap: var(--space-3);
    max-width: var(--size-dialog-wide);
    text-align: left;
  }

  li {
    display: grid;
    flex: 1 1 var(--size-card);
    align-content: start;
    justify-items: start;
    gap: var(--space-2);
    padding: var(--space-4);
    border: var(--border-thin) solid var(--color-line);
    border-radius: var(--radius-card);
    background: var(--color-surface);
  }
</style>
