<!-- @component Question about the start of Covey at login, once this computer is in a cluster. -->
<script lang="ts">
  import Button from "$design/Button.svelte";

  type Props = { onanswer: (startsAtLogin: boolean) => unknown };
  const { onanswer }: Props = $props();
  const id = $props.id();
</script>

<section aria-labelledby={id}>
  <p>
    <strong {id}>Start Covey when you log in?</strong>
    Otherwise this computer runs agents only after you open Covey.
  </p>
  <Button look="primary" onclick={() => onanswer(true)}>Start at login</Button>
  <Button onclick={() => onanswer(false)}>No</Button>
</section>

<style>
  section {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: var(--space-2);
    padding: var(--space-3) var(--space-4);
    border: var(--border-thin) solid var(--color-line);
    border-radius: var(--radius-card);
    background: var(--color-surface);
  }

  p {
    flex: 1 1 var(--size-card);
  }
</style>
