<!-- @component Time, messages, tokens and credits that a session used, against their limits. -->
<script lang="ts">
  import type { Turn } from "$lib/format/conversation";
  import { count } from "$lib/format/number";
  import { percentOf } from "$lib/format/session";
  import { formatTime, period } from "$lib/format/time";
  import type { SessionView } from "$lib/ipc/bindings";
  import { now } from "$lib/state/clock.svelte";

  import Gauge from "./Gauge.svelte";

  type Props = { session: SessionView; turns: readonly Turn[]; nodeName: (id: string) => string };
  const { session, turns, nodeName }: Props = $props();

  const row = $derived(session.row);
  const tokens = $derived(turns.flatMap(({ tokens }) => tokens ?? []));
  const cost = $derived(session.text?.cost_thousandths);
  const limitOf = (option: string): number | null => Number(session.options[option]) || null;

  const usage = (used: number, limit: number | null, format: (amount: number) => string) =>
    limit === null
      ? { amount: format(used) }
      : { amount: `${format(used)} of ${format(limit)}`, share: percentOf(used, limit) };
</script>

<dl>
  {#if tokens.length > 0}
    <Gauge
      label="Tokens"
      {...usage(
        tokens.reduce((sum, used) => sum + used),
        limitOf("tokens"),
        count,
      )}
    />
  {/if}
  {#if cost !== undefined}
    <Gauge label="Credits" {...usage(cost / 1_000, limitOf("credits"), String)} />
  {/if}
  <Gauge
    label="Time"
    {...usage(
      row.elapsed_ms,
      row.state === "running" ? row.elapsed_ms + row.remaining_ms : null,
      period,
    )}
  />
  <Gauge label="Messages" {...usage(session.messages, session.max_messages, count)} />
  <Gauge label="Started" amount="{formatTime(row.at, now())} on {nodeName(row.by)}" />
</dl>
