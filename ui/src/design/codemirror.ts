// CodeMirror for YAML. The module is large, so `YamlEditor.svelte` loads it on demand.

import { defaultKeymap, history, historyKeymap, indentWithTab } from "@codemirror/commands";
import { yaml } from "@codemirror/lang-yaml";
import { HighlightStyle, syntaxHighlighting } from "@codemirror/language";
import { EditorView, keymap, lineNumbers, placeholder } from "@codemirror/view";
import { tags } from "@lezer/highlight";

export type EditorOptions = {
  label: string;
  text: string;
  example: string;
  onchange: (text: string) => void;
};
export type Editor = { setText: (text: string) => void; destroy: () => void };

const COLORS = HighlightStyle.define([
  { tag: tags.propertyName, color: "var(--color-link)" },
  { tag: tags.string, color: "var(--color-text-ok)" },
  { tag: [tags.labelName, tags.typeName], color: "var(--color-text-yellow)" },
  { tag: [tags.comment, tags.punctuation], color: "var(--color-text-quiet)" },
]);

const THEME = EditorView.theme({
  "&": { maxHeight: "var(--size-tall)", fontSize: "var(--text-small)" },
  "&.cm-focused": { outline: "none" },
  ".cm-scroller": {
    overflow: "auto",
    fontFamily: "var(--font-code)",
    fontVariantLigatures: "none",
    lineHeight: "var(--line-body)",
  },
  ".cm-content, .cm-gutter": { minHeight: "var(--size-editor)" },
  ".cm-content": { caretColor: "var(--color-text)" },
  ".cm-gutters": {
    borderColor: "var(--color-line)",
    background: "var(--color-sunken)",
    color: "var(--color-text-quiet)",
  },
  ".cm-placeholder": { color: "var(--color-text-quiet)", fontStyle: "italic" },
});

/**
 * Replaces a selection by typed text. Chromium would carry the colour over in a style attribute,
 * which the content security policy forbids.
 */
const OVERTYPING = EditorView.domEventHandlers({
  beforeinput({ inputType, data, cancelable }, view) {
    const isTyped = inputType === "insertText" && cancelable;
    if (!isTyped || data === null || view.state.selection.main.empty) return false;

    const change = view.state.replaceSelection(data);
    view.dispatch(change, { userEvent: "input.type", scrollIntoView: true });
    return true;
  },
});

/** Creates an editor in `parent`. Tab indents; Escape and then Tab leaves the editor. */
export function createEditor(parent: HTMLElement, options: EditorOptions): Editor {
  const lineEnd = options.text.includes("\r\n") ? "\r\n" : "\n";
  let known = options.text;

  const view = new EditorView({
    parent,
    doc: known,
    extensions: [
      yaml(),
      history(),
      lineNumbers(),
      placeholder(options.example),
      keymap.of([...defaultKeymap, ...historyKeymap, indentWithTab]),
      syntaxHighlighting(COLORS),
      THEME,
      OVERTYPING,
      EditorView.contentAttributes.of({ "aria-label": options.label, tabindex: "0" }),
      EditorView.updateListener.of(({ docChanged, state: { doc } }) => {
        if (!docChanged) return;
        known = doc.sliceString(0, doc.length, lineEnd);
        options.onchange(known);
        // A paste causes no such event, by which a dialog knows that it has input to lose.
        parent.dispatchEvent(new Event("input", { bubbles: true }));
      }),
    ],
  });

  return {
    setText(insert) {
      if (insert === known) return;
      view.dispatch({ changes: { from: 0, to: view.state.doc.length, insert } });
    },
    destroy: () => view.destroy(),
  };
}
