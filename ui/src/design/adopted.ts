// Substitute for style elements, which the content security policy forbids. The build makes xterm.js
// use it.

/** Returns a hidden element whose text is a style sheet of the document, until its removal. */
export function createAdoptedStyle(): HTMLElement {
  const sheet = new CSSStyleSheet();
  document.adoptedStyleSheets = [...document.adoptedStyleSheets, sheet];
  return Object.defineProperties(document.createElement("template"), {
    textContent: { set: (rules: string) => sheet.replaceSync(rules) },
    remove: {
      value(this: HTMLElement) {
        document.adoptedStyleSheets = document.adoptedStyleSheets.filter((kept) => kept !== sheet);
        this.parentNode?.removeChild(this);
      },
    },
  });
}
