<!-- @component Choice of the computer that runs a job. -->
<script lang="ts">
  import SelectField from "$design/SelectField.svelte";
  import { cluster } from "$lib/state/cluster.svelte";

  type Props = {
    value: string;
    /** Label of the choice of no particular computer; without it, a computer must be chosen. */
    any?: string | undefined;
    hint?: string | undefined;
  };
  let { value = $bindable(), any, hint }: Props = $props();

  const options = $derived({
    ...(any === undefined ? {} : { "": { label: any } }),
    ...Object.fromEntries(
      cluster.nodes.map(({ id, name }) => [
        id,
        { label: id === cluster.self?.id ? `${name} (this computer)` : name },
      ]),
    ),
  });
</script>

<SelectField label="Computer" bind:value {options} {hint} />
