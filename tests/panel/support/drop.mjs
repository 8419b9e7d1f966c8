// Drops files on the panel, as a browser and as the desktop window pass them.

/** Drops a file with this name and text, as a browser does. */
export function dropText(page, name, text) {
  return page.evaluate(
    ([name, text]) => {
      const dataTransfer = new DataTransfer();
      dataTransfer.items.add(new File([text], name));
      dispatchEvent(new DragEvent("drop", { dataTransfer }));
    },
    [name, text],
  );
}

/** Returns the script by which the desktop window passes a dropped path to its page. */
export const dropScript = (path) =>
  `dispatchEvent(new CustomEvent("covey-drop", { detail: [${JSON.stringify(path)}] }))`;
