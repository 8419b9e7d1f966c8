<!-- @component Labelled input that hides its text, and keeps the line breaks of a pasted key. -->
<script lang="ts">
  import Field from "./Field.svelte";

  type Props = {
    label: string;
    value: string;
    hint?: string | undefined;
    fault?: string | undefined;
    placeholder?: string | undefined;
  };
  let { label, value = $bindable(), hint, fault, placeholder }: Props = $props();

  const lineCount = $derived(value.split("\n").length);

  /** An input removes line breaks, so a text of several lines bypasses it. */
  function onpaste(event: ClipboardEvent) {
    const text = event.clipboardData?.getData("text").replace(/[\r\n]+$/, "") ?? "";
    if (!text.includes("\n")) return;
    event.preventDefault();
    value = text;
  }
</script>

<Field {label} {hint} {fault}>
  {#snippet children({ id, describedby, invalid })}
    <input
      {id}
      type="password"
      bind:value={() => (lineCount > 1 ? "" : value), (text) => (value = text)}
      placeholder={lineCount > 1 ? `${lineCount} lines pasted` : placeholder}
      aria-describedby={describedby}
      aria-invalid={invalid}
      autocomplete="off"
      {onpaste}
    />
  {/snippet}
</Field>
