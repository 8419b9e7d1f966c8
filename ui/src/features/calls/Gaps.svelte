<!-- @component Reasons why the counts of calls are incomplete. -->
<script lang="ts">
  import Note from "$design/Note.svelte";
  import type { CallGraph } from "$lib/ipc/bindings";
  import { pluralize } from "$lib/format/number";
  import { listOrCount } from "$lib/format/text";

  type Props = { graph: CallGraph; nodeName: (id: string) => string };
  const { graph, nodeName }: Props = $props();

  const silent = $derived(
    graph.computers.filter(({ since }) => since === null).map(({ node }) => nodeName(node)),
  );
</script>

{#if silent.length > 0}
  <Note tone="idle">
    Calls made on {listOrCount(silent, "computer").join("")} are missing: no answer from there.
  </Note>
{/if}
{#if graph.unlisted_calls > 0}
  <Note tone="idle">
    The totals leave out {pluralize(graph.unlisted_calls, "call")}, because there were too many
    different callers.
  </Note>
{/if}
