<!-- @component Equivalent command line of a button or a form, folded unless `open`. -->
<script lang="ts">
  type Props = { line: string; open?: boolean };
  const { line, open = false }: Props = $props();
</script>

<details {open}>
  <summary>On the command line</summary>
  <code>{line}</code>
</details>

<style>
  details {
    color: var(--color-text-quiet);
  }

  summary {
    font-size: var(--text-small);
    line-height: var(--space-6);
    cursor: pointer;
  }

  code {
    display: block;
    overflow-wrap: anywhere;
  }
</style>
