<!-- @component What happens if the server fails. If few agents would stop, it names them. -->
<script lang="ts">
  import StatusMark from "$design/StatusMark.svelte";
  import { joinList } from "$lib/format/text";
  import type { FailoverTargetView, VerdictView } from "$lib/ipc/bindings";
  import { cluster } from "$lib/state/cluster.svelte";
  import { tryCommand } from "$lib/state/commands";
  import { repeat } from "$lib/state/repeat";
  import { nodeHref } from "$lib/state/route.svelte";

  type Props = { verdict: VerdictView };
  const { verdict }: Props = $props();

  const MAX_NAMES = 2;
  /** Polling interval of the names. A change of the verdict is read at once. */
  const POLL_MS = 15_000;

  let targets = $state.raw<readonly FailoverTargetView[]>([]);

  const node = $derived(verdict.node);
  const verdictKey = $derived(verdict.is_complete ? null : verdict.text);
  const text = $derived.by(() => {
    // The node also judges the stopped agents whose data it has.
    const running = targets.filter(({ agent }) => cluster.agent(agent)?.health !== "stopped");
    const names = running.filter((it) => it.to === null && !it.is_random).map(({ agent }) => agent);
    const hasPartial = running.some((it) => it.without_services?.length);
    if (names.length === 0 || names.length > MAX_NAMES || hasPartial) return verdict.text;

    const verb = names.length === 1 ? "stops" : "stop";
    const sentence = `If ${cluster.nodeName(node)} fails, ${joinList(names).join("")} ${verb}.`;
    return verdict.caveat === undefined ? sentence : `${sentence} ${verdict.caveat}`;
  });

  $effect(() => {
    targets = [];
    if (verdictKey === null) return undefined;

    const request = { node };
    return repeat(
      POLL_MS,
      () => tryCommand("node.what_if", request),
      (result) => (targets = result.ok ? result.value : []),
    );
  });
</script>

<a href={nodeHref(node)} title={verdict.text}>
  <StatusMark tone={verdict.is_complete ? "ok" : "warn"} label={text} />
</a>

<style>
  a {
    display: inline-flex;
    max-width: 100%;
    color: var(--color-text-soft);
    text-decoration: underline;
  }
</style>
