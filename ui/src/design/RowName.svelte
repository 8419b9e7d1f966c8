<!-- @component Name of a row. A click opens the object of the row. -->
<script lang="ts">
  type Props = { name: string; onchoose: () => void };
  const { name, onchoose }: Props = $props();
</script>

<button type="button" title={name} onclick={onchoose}>{name}</button>

<style>
  button {
    overflow: hidden;
    max-width: 100%;
    color: var(--color-link);
    text-align: left;
    text-overflow: ellipsis;
  }
</style>
