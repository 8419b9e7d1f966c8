<!-- @component Labelled text input. -->
<script lang="ts">
  import Field from "./Field.svelte";

  type Props = {
    label: string;
    value: string;
    hint?: string | undefined;
    fault?: string | undefined;
    placeholder?: string;
    /** Uses the monospace font, as for commands. */
    code?: boolean;
    readonly?: boolean;
    maxlength?: number;
    inputmode?: "text" | "numeric" | "decimal";
  };
  let {
    label,
    value = $bindable(),
    hint,
    fault,
    placeholder,
    code = false,
    readonly = false,
    maxlength,
    inputmode,
  }: Props = $props();
</script>

<Field {label} {hint} {fault}>
  {#snippet children({ id, describedby, invalid })}
    <input
      {id}
      class={{ code }}
      bind:value
      {placeholder}
      {readonly}
      {maxlength}
      {inputmode}
      aria-describedby={describedby}
      aria-invalid={invalid}
      autocomplete="off"
      spellcheck="false"
    />
  {/snippet}
</Field>

<style>
  .code {
    font-family: var(--font-code);
    font-size: var(--text-small);
  }
</style>
