<!-- @component Content of the recovery sheet, for the screen and for paper. -->
<script lang="ts">
  import Properties from "$design/Properties.svelte";
  import QrImage from "$design/QrImage.svelte";
  import type { RecoverySheet } from "$lib/ipc/bindings";

  import { ADVICE, fieldsOf, stepsOf, subtitleOf, TITLE, WITHOUT_COVEY } from "./sheet";

  type Props = { sheet: RecoverySheet };
  const { sheet }: Props = $props();
</script>

<article>
  <header>
    <h3>{TITLE}</h3>
    <p>{subtitleOf(sheet)}</p>
  </header>
  <p>{ADVICE}</p>

  <div class="fields">
    <Properties>
      {#each fieldsOf(sheet) as { label, value } (label)}
        <dt>{label}</dt>
        <dd><pre>{value}</pre></dd>
      {/each}
    </Properties>
  </div>

  <div class="beside">
    <section>
      <h4>Restore with Covey</h4>
      <ol>
        {#each stepsOf(sheet) as step (step)}<li>{step}</li>{/each}
      </ol>
      <h4>Recovery code</h4>
      <pre>{sheet.code}</pre>
    </section>
    <QrImage link={sheet.code} what="the recovery code" />
  </div>

  <section>
    <h4>Restore without Covey</h4>
    <p>{WITHOUT_COVEY}</p>
    <pre>{sheet.restic_commands.join("\n")}</pre>
  </section>
</article>

<style>
  article > * + * {
    margin-top: var(--space-3);
  }

  h3 {
    font-size: var(--text-title);
    line-height: var(--line-lead);
  }

  h4 {
    font-weight: var(--weight-strong);
  }

  .fields {
    padding: var(--space-3);
    border: var(--border-thin) solid var(--color-line-control);
    border-radius: var(--radius-control);
  }

  .beside {
    --size-card: var(--size-pane);

    display: flex;
    flex-wrap: wrap;
    align-items: start;
    gap: var(--space-3);
  }

  section {
    display: grid;
    flex: 1 1 var(--size-pop);
    gap: var(--space-1);
  }

  ol {
    padding: 0 0 var(--space-2) var(--space-5);
    list-style: decimal;
  }

  pre {
    line-height: var(--line-tight);
    white-space: pre-wrap;
    word-break: break-all;
  }

  @media print {
    section pre {
      font-size: var(--text-tiny);
      line-height: normal;
    }
  }
</style>
