<!-- @component Equivalent command line of a button or a form. -->
<script lang="ts">
  type Props = { line: string };
  const { line }: Props = $props();
</script>

<code>{line}</code>

<style>
  code {
    display: block;
    color: var(--color-text-quiet);
    overflow-wrap: anywhere;
  }
</style>
