<!-- @component Replacement of the token with which browsers and programs control this computer. -->
<script lang="ts">
  import Danger from "$design/Danger.svelte";
  import { cluster } from "$lib/state/cluster.svelte";
  import { replaceToken } from "$lib/state/commands";
</script>

<p class="quiet">
  Browsers and programs control this computer with its access token. Replace the token if someone
  else may have seen the full address of this panel, or a copy of Covey's folder.
</p>
<Danger
  action="Replace the access token"
  name={cluster.status?.name ?? "this computer"}
  small={false}
  effects={[
    "The old token stops working at once. This panel and Covey's own window stay connected.",
    "Other browsers and programs with the old token lose access.",
    "Jobs that a terminal on this computer is waiting for are cancelled. Agents keep running.",
  ]}
  onconfirm={replaceToken}
>
  Replace token…
</Danger>

<style>
  p {
    margin-bottom: var(--space-3);
  }
</style>
