<!-- @component Switch for the program policy of a computer, with its consequences. -->
<script lang="ts">
  import Toggle from "$design/Toggle.svelte";
  import type { ProgramPolicy } from "$lib/ipc/bindings";

  type Props = { programs: ProgramPolicy; onchange: (programs: ProgramPolicy) => unknown };
  const { programs, onchange }: Props = $props();
</script>

<Toggle
  label="Allow agents from other computers"
  on={programs !== "own"}
  hint={programs === "own"
    ? "Only agents started on this computer run here."
    : "Any admin computer can run agents here, or let them fail over to this computer."}
  onchange={(on) => onchange(on ? "cluster" : "own")}
/>
{#if programs !== "own"}
  <div>
    <Toggle
      label="Only if confined or in a container"
      on={programs === "confined"}
      hint="Their agents and jobs then can't open your folders. Confining a program in a sandbox needs Linux 6.12 or later."
      onchange={(on) => onchange(on ? "confined" : "cluster")}
    />
  </div>
{/if}
<p class="quiet">
  An agent that is not confined has the same access to this computer as you. Allow that only if you
  trust every admin computer. Built-in agents always run.
</p>

<style>
  div,
  p {
    margin-top: var(--space-3);
  }

  p {
    font-size: var(--text-small);
  }
</style>
