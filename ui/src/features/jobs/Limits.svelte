<!-- @component Limits on the memory and the CPU time of each job. -->
<script lang="ts">
  import NumberField from "$design/NumberField.svelte";

  import type { JobOptions } from "./options";

  type Props = { options: JobOptions };
  let { options = $bindable() }: Props = $props();
</script>

<details>
  <summary>Limits</summary>
  <div class="fields">
    <NumberField
      label="Memory limit (MiB)"
      hint={options.memoryMib === null ? "No limit." : "Covey stops a job that uses more."}
      min={1}
      bind:value={options.memoryMib}
    />
    <NumberField
      label="CPU limit (%)"
      hint={options.cpuPercent === null
        ? "No limit."
        : "100 is one CPU. Slowed down at this limit."}
      min={1}
      bind:value={options.cpuPercent}
    />
  </div>
</details>

<style>
  summary {
    font-weight: var(--weight-medium);
    cursor: pointer;
  }

  .fields {
    display: grid;
    gap: var(--space-2);
    padding-top: var(--space-2);
  }
</style>
