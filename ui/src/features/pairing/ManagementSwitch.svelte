<!-- @component Consent of this computer to being managed from the windows of admins. -->
<script lang="ts">
  import Toggle from "$design/Toggle.svelte";
  import { cluster } from "$lib/state/cluster.svelte";
  import { allowManagement } from "$lib/state/commands";

  const name = $derived(cluster.self?.name ?? "this computer");
</script>

<Toggle
  label="Let admins manage this computer"
  on={cluster.self?.managed === true}
  hint="Applies only to {name}, whose window this is. Admins can then adopt its stacks, browse its folders and set up a backup on it from their own windows, which gives them full control of it. A server needs this; a desktop usually doesn't."
  onchange={allowManagement}
/>
