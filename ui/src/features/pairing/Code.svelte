<!--
  @component
  Pairing code of six digits and four words. Different codes on the two screens reveal a man in the
  middle.
-->
<script lang="ts">
  import { codeDigits } from "$lib/format/id";

  type Props = { digits: string; words: readonly string[] };
  const { digits, words }: Props = $props();
</script>

<div class="code">
  <span class="unseen">Code {digits.split("").join(" ")}, words {words.join(", ")}</span>
  <span class="digits number" aria-hidden="true">{codeDigits(digits)}</span>
  <div>
    <p class="words" aria-hidden="true">{words.join(" · ")}</p>
    <p class="hint">Compare both the digits and the words.</p>
  </div>
</div>

<style>
  .code {
    display: flex;
    flex-wrap: wrap;
    align-items: baseline;
    gap: 0 var(--space-4);
  }

  .digits {
    font-size: var(--text-code);
    font-weight: var(--weight-strong);
    line-height: var(--line-code);
    letter-spacing: 0.04em;
    white-space: nowrap;
  }

  .words {
    color: var(--color-text-soft);
    font-size: var(--text-lead);
    line-height: var(--line-lead);
  }

  .hint {
    color: var(--color-text-soft);
    font-size: var(--text-small);
  }
</style>
