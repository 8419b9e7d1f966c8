<!-- @component Labelled select that shows the hint of the chosen option. -->
<script lang="ts" generics="Value extends string">
  import Field from "./Field.svelte";

  type Props = {
    label: string;
    value: Value;
    options: Readonly<Record<string, { label: string; hint?: string }>>;
    /** Replaces the hint of the chosen option. */
    hint?: string | undefined;
    fault?: string | undefined;
  };
  let { label, value = $bindable(), options, hint, fault }: Props = $props();
</script>

<Field {label} hint={hint ?? options[value]?.hint} {fault}>
  {#snippet children({ id, describedby, invalid })}
    <select {id} bind:value aria-describedby={describedby} aria-invalid={invalid}>
      {#each Object.entries(options) as [value, option] (value)}
        <option {value}>{option.label}</option>
      {/each}
    </select>
  {/snippet}
</Field>
