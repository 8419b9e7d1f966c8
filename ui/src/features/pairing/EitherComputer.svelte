<!-- @component Choice that lets agents move between two computers that are being paired. -->
<script lang="ts">
  import Toggle from "$design/Toggle.svelte";
  import type { ProgramPolicy } from "$lib/ipc/bindings";

  type Props = { programs: ProgramPolicy; onchange: (programs: ProgramPolicy) => unknown };
  const { programs, onchange }: Props = $props();

  const HINTS = {
    cluster:
      "If one computer fails, its agents continue on the other. They can use the files of the user who runs Covey there.",
    confined:
      "Agents from other computers run here only if they are confined (sandboxed) or in a container.",
    own: "Agents from other computers do not run here, so they can't fail over to this computer.",
  } as const satisfies Record<ProgramPolicy, string>;
</script>

<Toggle
  label="Agents may run on either computer"
  on={programs !== "own"}
  hint={HINTS[programs]}
  onchange={(on) => onchange(on ? "cluster" : "own")}
/>
