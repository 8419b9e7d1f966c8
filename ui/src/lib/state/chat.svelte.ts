// Conversation with models, which lasts as long as the window.

import { tryCommand } from "./commands";

/** Message of the user, or answer of `model`. */
type ChatEntry = {
  text: string;
  model?: string;
  tookMs?: number;
  server?: { agent: string; node: string };
};

class Chat {
  entries = $state.raw<readonly ChatEntry[]>([]);
  /** Message that the user is writing. */
  draft = $state("");
  /** Model that the user chose, or wrote to last. */
  model = $state("");
  /** Model that is answering. */
  awaited = $state<string | null>(null);
  /** Error of the last message. */
  fault = $state<string | null>(null);

  /** Sends the draft with the whole conversation. After a failure, the message is a draft again. */
  async send(model: string): Promise<void> {
    const [earlier, text, sentAt] = [this.entries, this.draft, performance.now()];
    this.entries = [...earlier, { text }];
    this.model = model;
    [this.draft, this.awaited, this.fault] = ["", model, null];
    const messages = this.entries.map((entry) => ({
      role: entry.model === undefined ? "user" : "assistant",
      content: entry.text,
    }));
    const result = await tryCommand("model.chat", { model, messages });
    this.awaited = null;
    if (result.ok) {
      const { text: answer, ...server } = result.value;
      this.entries = [
        ...this.entries,
        { text: answer, server, model, tookMs: performance.now() - sentAt },
      ];
      return;
    }
    [this.entries, this.fault] = [earlier, result.text];
    this.draft = this.draft === "" ? text : `${text}\n${this.draft}`;
  }

  clear(): void {
    [this.entries, this.fault] = [[], null];
  }
}

export const chat = new Chat();
