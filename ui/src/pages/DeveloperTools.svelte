<!-- @component Consensus, locks, counters and variables of the cluster, and the guards of this node. A part
     of the page Settings. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Confirm from "$design/Confirm.svelte";
  import Section from "$design/Section.svelte";
  import StatusMark from "$design/StatusMark.svelte";
  import Barriers from "$features/coordination/Barriers.svelte";
  import Counters from "$features/coordination/Counters.svelte";
  import Group from "$features/coordination/Group.svelte";
  import Holds from "$features/coordination/Holds.svelte";
  import MakeVariable from "$features/coordination/MakeVariable.svelte";
  import Recover from "$features/coordination/Recover.svelte";
  import Rows from "$features/coordination/Rows.svelte";
  import Variables from "$features/coordination/Variables.svelte";
  import { agentRows, groupSentence, groupStatus, nameRow } from "$lib/format/coordination";
  import { count } from "$lib/format/number";
  import { commandLineOf } from "$lib/format/shell";
  import { adminReason, workerReason } from "$lib/state/actions";
  import { coordination } from "$lib/state/coordination.svelte";
  import { cluster } from "$lib/state/cluster.svelte";
  import {
    breakBarrier,
    readRecovery,
    recoverGroup,
    removeCounter,
    reopenDecision,
    revokeLease,
  } from "$lib/state/commands";

  import Guards from "./Guards.svelte";

  $effect(() => coordination.start());

  let isCreatingVariable = $state(false);

  const view = $derived(coordination.view);
  const isWorker = $derived(workerReason() === null);
  const isAdmin = $derived(adminReason() === null);
  const nodeName = (id: string) => cluster.nodeName(id);
  const exclusiveAgentRows = $derived(
    (view?.locks ?? [])
      .filter(({ lock }) => lock.kind === "agent")
      .flatMap((lock) => agentRows(lock, nodeName)),
  );
  const decisions = $derived(view?.decisions ?? []);
</script>

<p class="lead" role="status">
  {#if coordination.fault !== null}
    {coordination.fault}
  {:else if view === undefined}
    Loading…
  {:else if view.group === null}
    <StatusMark tone="bad" label="Unavailable" />
    <span class="quiet">
      The consensus data of this computer cannot be used. See this computer's log for the cause.
      Agents keep running.
    </span>
  {:else}
    <StatusMark {...groupStatus(view.group)} />
    <span class="quiet">{groupSentence(view.group)}</span>
  {/if}
</p>
{#if view}
  <div class="columns">
    {#if view.group}
      <div class="column">
        <Section title="Consensus" card>
          <Group group={view.group} {nodeName} />
          {#if view.group.stopped === null && view.group.voters_reachable < view.group.voters_needed}
            <Recover
              cluster={cluster.status?.cluster_name ?? view.group.cluster}
              {nodeName}
              permitted={isAdmin}
              basis={`${view.group.voters_reachable} ${view.group.last}`}
              onread={readRecovery}
              onrecover={recoverGroup}
            />
          {/if}
        </Section>
        <Section title="Locks" card>
          <Holds
            kind="lock"
            locks={view.locks}
            {nodeName}
            permitted={isAdmin}
            onrevoke={revokeLease}
          />
        </Section>
        <Section title="Exclusive agents" card>
          <Rows
            columns={[
              { title: "Agent" },
              { title: "Computer", wide: true },
              { title: "Lease", number: true },
              { title: "Token", number: true },
            ]}
            rows={exclusiveAgentRows}
            what="No exclusive agents. Each runs on at most one computer, even during a network split:"
            hint="covey start NAME --class exclusive"
          />
        </Section>
        <Section title="Names" card>
          <Rows
            columns={[
              { title: "Name" },
              { title: "Held by", wide: true },
              { title: "Lease", number: true },
              { title: "Token", number: true },
            ]}
            rows={view.names.map((nameLease) => nameRow(nameLease, view.locks, nodeName))}
            what="No exclusive names. In a consensus namespace, each name has at most one holder:"
            hint="covey name namespace set NAMESPACE consensus"
          />
        </Section>
        <Section title="Elections" card>
          <Holds
            kind="election"
            locks={view.locks}
            {nodeName}
            permitted={isAdmin}
            onrevoke={revokeLease}
          />
        </Section>
        <Section title="Semaphores" card>
          <Holds
            kind="semaphore"
            locks={view.locks}
            {nodeName}
            permitted={isAdmin}
            onrevoke={revokeLease}
          />
        </Section>
      </div>
    {/if}
    <div class="column">
      <Section title="Counters" card>
        <Counters
          counters={view.counters}
          permitted={isWorker}
          onadd={(counter, by) => coordination.add(counter, by)}
          onremove={(counter) => removeCounter(counter.name)}
        />
      </Section>
      <Section title="Variables" card>
        {#snippet tools()}
          {#if isWorker}
            <Button small aria-haspopup="dialog" onclick={() => (isCreatingVariable = true)}>
              Create variable…
            </Button>
          {/if}
        {/snippet}
        <Variables
          variables={view.variables}
          {nodeName}
          permitted={isWorker}
          actions={coordination.variables}
        />
      </Section>
      {#if view.group}
        <Section title="Barriers" card>
          <Barriers
            barriers={view.barriers}
            {nodeName}
            permitted={isAdmin}
            onbreak={({ name, round }) => breakBarrier(name, round)}
          />
        </Section>
        <Section title="Decisions" card>
          <Rows
            columns={[
              { title: "Question" },
              { title: "Answer", wide: true },
              { title: "Computer" },
              { title: "Version", number: true },
            ]}
            rows={decisions.map(({ question, value, by, version }) => [
              question,
              value,
              nodeName(by),
              count(version),
            ])}
            actions={isAdmin && decisions.length > 0 ? reopen : undefined}
            what="No decisions yet. The first proposed answer is final:"
            hint="covey coordination decision propose QUESTION ANSWER"
          />
        </Section>
      {/if}
    </div>
  </div>
  <p class="quiet foot">
    {#if view.group}As of log entry {count(view.index)}.{/if} Shows up to 1,000 rows of each kind.
  </p>
{/if}
<Guards />

{#if isCreatingVariable}
  <MakeVariable
    onmake={(draft) => coordination.createVariable(draft)}
    onclose={() => (isCreatingVariable = false)}
  />
{/if}

{#snippet reopen(row: number)}
  {const decision = $derived(decisions[row])}
  {#if decision}
    <Confirm
      action="Reopen {decision.question}"
      line={commandLineOf("decision.reopen", decision.question)}
      sentence="Deletes the answer, {decision.value}. The next proposed answer is final, even if programs already used this one."
      onconfirm={() => reopenDecision(decision.question)}
    >
      Reopen…
    </Confirm>
  {/if}
{/snippet}

<style>
  .lead {
    display: flex;
    flex-wrap: wrap;
    gap: 0 var(--space-3);
    min-height: var(--line-body);
  }

  .columns {
    display: grid;
    grid-template-columns: minmax(0, 1fr) minmax(0, 1fr);
    gap: var(--space-3);
    align-items: start;
  }

  .column {
    display: grid;
    gap: var(--space-3);
  }

  .foot {
    font-size: var(--text-small);
  }

  @media (width < 900px) {
    .columns {
      grid-template-columns: minmax(0, 1fr);
    }
  }
</style>
