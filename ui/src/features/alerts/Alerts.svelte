<!-- @component Active alerts, cleared alerts, and the rules. -->
<script lang="ts">
  import type { Snippet } from "svelte";

  import Button from "$design/Button.svelte";
  import StatusMark from "$design/StatusMark.svelte";
  import Table from "$design/Table.svelte";
  import type { AlertRow, AlertRuleRow, Sentence } from "$lib/ipc/bindings";
  import { ruleKey, SEVERITIES, subjectKey } from "$lib/format/alert";
  import { count } from "$lib/format/number";
  import { ago, formatDateTime, span } from "$lib/format/time";
  import { cluster } from "$lib/state/cluster.svelte";
  import { pageHref } from "$lib/state/route.svelte";

  import { describeRule } from "./rule";

  export type AlertActions = {
    acknowledge: (alert: AlertRow) => void;
    mute: (alert: AlertRow, forMs: number | null) => void;
    unmute: (alert: AlertRow) => void;
  };
  type Props = {
    active: readonly AlertRow[];
    /** Alerts that have been cleared. */
    over: readonly AlertRow[];
    rules: readonly AlertRuleRow[];
    now: number;
    nodeName: (id: string) => string;
    sentence: Snippet<[Sentence]>;
    /** Reason why the actions are disabled, or null. */
    reason: string | null;
    actions: AlertActions;
  };
  const { active, over, rules, now, nodeName, sentence, reason, actions }: Props = $props();

  const HOUR_MS = 3_600_000;
  /** Maximum number of cleared alerts shown. */
  const MAX_CLEARED_SHOWN = 8;
</script>

{#if active.length === 0}
  <p class="calm">
    <StatusMark tone="ok" label="No active alerts" />
  </p>
{:else}
  <ul class="active" aria-label="Active alerts">
    {#each active as alert (`${ruleKey(alert.rule)} ${subjectKey(alert.subject)}`)}
      {@const severity = SEVERITIES[alert.severity]}
      <li class={{ muted: alert.muted !== null }}>
        <div class="what">
          <StatusMark
            tone={alert.state === "acknowledged" || alert.muted !== null ? "idle" : severity.tone}
            label={severity.label}
          />
          <span>{@render sentence(alert.sentence)}</span>
        </div>
        <div class="quiet small">
          <time title={formatDateTime(alert.raised)}>{ago(alert.raised, now)}</time>
          {#if alert.times > 1}· {count(alert.times)} times{/if}
          {#if alert.acknowledged}· acknowledged by {nodeName(alert.acknowledged.by)}{/if}
          {#if alert.muted}· silenced{alert.muted.until === null
              ? ""
              : ` for ${span(Math.max(0, alert.muted.until - now))} more`}{/if}
        </div>
        <div class="actions">
          {#if alert.state === "active"}
            <Button
              small
              {reason}
              onclick={() => {
                actions.acknowledge(alert);
              }}>Acknowledge</Button
            >
          {/if}
          {#if alert.muted === null}
            <Button
              small
              {reason}
              onclick={() => {
                actions.mute(alert, HOUR_MS);
              }}>Silence for 1 hour</Button
            >
          {:else}
            <Button
              small
              {reason}
              onclick={() => {
                actions.unmute(alert);
              }}>End silence</Button
            >
          {/if}
        </div>
      </li>
    {/each}
  </ul>
{/if}

{#if over.length > 0}
  <h3>Resolved</h3>
  <Table dense layout="auto">
    <thead>
      <tr>
        <th scope="col">Alert</th>
        <th scope="col">Raised</th>
        <th scope="col" class="number">Duration</th>
      </tr>
    </thead>
    <tbody>
      {#each over.slice(0, MAX_CLEARED_SHOWN) as alert (`${ruleKey(alert.rule)} ${subjectKey(alert.subject)}`)}
        <tr>
          <th scope="row" class="wrap">
            {@render sentence(alert.sentence)}
            {#if alert.times > 1}<span class="quiet">{count(alert.times)} times</span>{/if}
          </th>
          <td><time title={formatDateTime(alert.raised)}>{ago(alert.raised, now)}</time></td>
          <td class="number">{span((alert.cleared ?? now) - alert.raised)}</td>
        </tr>
      {/each}
    </tbody>
  </Table>
{/if}

<details open={active.length === 0 && over.length === 0}>
  <summary>Alert rules</summary>
  <dl>
    {#each rules as rule (ruleKey(rule.rule))}
      <dt>
        {rule.title}
      </dt>
      <dd>
        {rule.definition === null ? rule.condition : describeRule(rule.definition, cluster.nodes)}
        {#if rule.setting !== null}
          <a href={pageHref("settings", { tab: "alerts" })} aria-label="Change {rule.title}"
            >Change</a
          >
        {/if}
      </dd>
    {/each}
  </dl>
</details>

<style>
  /* Within text, colour alone does not identify a link. */
  dd a {
    text-decoration: underline;
  }

  .calm {
    min-height: var(--line-body);
  }

  .active li {
    display: grid;
    grid-template-columns: minmax(0, 1fr) auto auto;
    align-items: center;
    gap: var(--space-1) var(--space-4);
    padding: var(--space-2) 0;
    border-bottom: var(--border-thin) solid var(--color-line);
  }

  .what {
    display: flex;
    flex-wrap: wrap;
    gap: 0 var(--space-3);
    overflow-wrap: anywhere;
  }

  .muted .what {
    color: var(--color-text-quiet);
  }

  .small {
    font-size: var(--text-small);
  }

  .actions {
    display: flex;
    gap: var(--space-1);
  }

  h3 {
    margin: var(--space-4) 0 var(--space-1);
    font-size: var(--text-small);
  }

  details {
    margin-top: var(--space-3);
    font-size: var(--text-small);
  }

  summary {
    color: var(--color-text-quiet);
    cursor: pointer;
  }

  dl {
    display: grid;
    grid-template-columns: minmax(0, 1fr) minmax(0, 2fr);
    gap: var(--space-1) var(--space-3);
    margin-top: var(--space-2);
  }

  dd {
    color: var(--color-text-soft);
  }

  @media (width < 640px) {
    .active li,
    dl {
      grid-template-columns: minmax(0, 1fr);
    }
  }
</style>
