<!-- @component Difference between a stack and its original file, with both ways to end it. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Confirm from "$design/Confirm.svelte";
  import Diff from "$design/Diff.svelte";
  import Folded from "$design/Folded.svelte";
  import Section from "$design/Section.svelte";
  import Plan from "$features/import/Plan.svelte";
  import { joinList } from "$lib/format/text";
  import { repeat } from "$lib/state/repeat";
  import { compareStackFile, saveStackFile } from "$lib/state/stackText";

  type Props = {
    name: string;
    /** Changes with the text of the stack. */
    revision: string;
  };
  const { name, revision }: Props = $props();

  /** Interval of the reads; a file in a closed folder is read through the container engine. */
  const POLL_MS = 10_000;

  let result = $state.raw<Awaited<ReturnType<typeof compareStackFile>>>();
  let isPlanOpen = $state(false);

  const textKey = $derived(`${name} ${revision}`);
  const diffs = $derived(result?.ok ? result.value : []);
  const files = $derived(joinList(diffs.map((diff) => diff.name)).join(""));

  $effect(() => {
    void textKey;
    return repeat(
      POLL_MS,
      () => compareStackFile(name),
      (response) => (result = response),
    );
  });

  async function save() {
    await saveStackFile(name, diffs);
    result = await compareStackFile(name);
  }
</script>

{#if diffs.length > 0}
  <Section title="The file differs from what runs" card>
    <Folded label="Show the changes in {files}">
      <p class="quiet">Lines with − are only in the file. Lines with + are only in Covey.</p>
      <Diff files={diffs} />
    </Folded>
    <div>
      <Button small onclick={() => (isPlanOpen = true)}>Use the file…</Button>
      <Confirm
        action="Overwrite"
        sentence="Overwrites {files} with the version that Covey is running. Lines that are only in the file are lost."
        line="covey stack save {name}"
        onconfirm={save}
      >
        Save to the file…
      </Confirm>
    </div>
  </Section>
{:else if result?.ok === false}
  <p class="quiet">Covey could not compare the stack with its file. {result.text}</p>
{/if}
{#if isPlanOpen}
  <Plan
    file={{ path: name, edit: { name, draft: { base: { kind: "file" } } } }}
    onclose={() => (isPlanOpen = false)}
  />
{/if}

<style>
  div {
    display: flex;
    flex-wrap: wrap;
    gap: var(--space-2);
  }
</style>
