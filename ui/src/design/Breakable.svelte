<!-- @component Address or path that wraps only after a slash. -->
<script lang="ts">
  type Props = { text: string };
  const { text }: Props = $props();
  const parts = $derived(text.split(/(?<=\/)/));
</script>

{#each parts as part, i (i)}{part}<wbr />{/each}
