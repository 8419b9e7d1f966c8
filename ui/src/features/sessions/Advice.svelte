<!-- @component Part of a session that a person reads before answering: its long text, and the answers of the others. -->
<script lang="ts">
  import Markdown from "$design/Markdown.svelte";
  import StatusMark from "$design/StatusMark.svelte";
  import { adviceOf } from "$lib/format/conversation";
  import type { SessionView } from "$lib/ipc/bindings";
  import { personName } from "$lib/state/people";
  import { sessions } from "$lib/state/sessions.svelte";

  import WholeSubject from "./WholeSubject.svelte";

  type Props = { sessionId: number };
  const { sessionId }: Props = $props();

  let view = $state.raw<SessionView>();
  /** Derived, so that a reloaded question does not restart the polling. */
  const id = $derived(sessionId);

  $effect(() => sessions.follow(id, (latest) => (view = latest)));
</script>

{#if view}
  {const session = $derived(view)}
  {#if session.subject_bytes !== undefined}
    <div>
      <WholeSubject sizeBytes={session.subject_bytes} onload={() => sessions.subjectOf(session)} />
    </div>
  {/if}
  {#each adviceOf(session, personName) as { agent, speaker, label, tone, text } (agent)}
    <article aria-label={speaker}>
      <header><strong>{speaker}</strong><StatusMark {label} {tone} /></header>
      {#if text !== ""}<Markdown {text} />{/if}
    </article>
  {/each}
{/if}

<style>
  div,
  article {
    flex-basis: 100%;
    min-width: 0;
  }

  article {
    padding-left: var(--space-3);
    border-left: var(--border-thin) solid var(--color-line);
    overflow-wrap: anywhere;
  }

  header {
    display: flex;
    flex-wrap: wrap;
    gap: 0 var(--space-3);
  }
</style>
