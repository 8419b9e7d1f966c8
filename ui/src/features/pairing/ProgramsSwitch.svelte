<!-- @component Switch for the program policy of this computer, with its consequences. -->
<script lang="ts">
  import Toggle from "$design/Toggle.svelte";
  import type { ProgramPolicy } from "$lib/ipc/bindings";

  type Props = { programs: ProgramPolicy; onchange: (programs: ProgramPolicy) => unknown };
  const { programs, onchange }: Props = $props();
</script>

<Toggle
  label="Allow agents from other computers"
  on={programs === "cluster"}
  hint={programs === "cluster"
    ? "Agents of all operators can run here with your user's rights, also when their own computer fails."
    : "Only agents started on this computer run here."}
  onchange={(on) => onchange(on ? "cluster" : "own")}
/>
<p class="quiet">
  Agents have the same access to this computer as you. Allow this only if you trust all operators.
  Built-in agents always run.
</p>

<style>
  p {
    margin-top: var(--space-3);
    font-size: var(--text-small);
  }
</style>
