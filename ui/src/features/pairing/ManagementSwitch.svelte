<!-- @component Consent of this computer to being managed from the windows of admins. -->
<script lang="ts">
  import Toggle from "$design/Toggle.svelte";
  import { cluster } from "$lib/state/cluster.svelte";
  import { allowManagement } from "$lib/state/commands";
</script>

<Toggle
  label="Let admins manage this computer"
  on={cluster.self?.managed === true}
  hint="From their own windows, they can then adopt its stacks, browse its folders and set up a backup here. That gives them full control of this computer. Turn it on for a server."
  onchange={allowManagement}
/>
