//! Table of the commands about models, tools and assistants, with their arguments and replies.

#![expect(unused_qualifications, reason = "a row names the module of its handler")]

mod assistant;
mod model;
mod model_key;
mod tool;

pub use assistant::*;
pub use model::*;
pub use model_key::*;
pub use tool::*;

covey_node::commands! {
    "agent.tools" tool::list: ListTools => Vec<ToolView>,
        Observer Read "List the tools of MCP servers" "List or search the tools of MCP servers, with \
        their arguments." ["mcp", "assistant", "schema", "methods"] => Programs;
    "model.list" model::list: ListModels => ModelCatalog,
        Observer Read "List models" "List the models of the cluster, and the model servers that this \
        computer could share." ["ai", "llm", "chat", "ollama", "openai"] => Programs;
    "model.chat" model::chat: ChatWithModel => ModelAnswer,
        Worker T0 "Chat with a model" "Send a chat to a model, and wait for the answer."
        ["ai", "llm", "ask", "ollama", "openai"] => Programs;
    "assistant.keys" assistant::keys: ListAssistantKeys => Vec<AssistantKeyView>,
        Observer Read "List the keys of assistants" "List the assistants that have a key for this \
        computer, with their tools." ["mcp", "token", "access"];
    "assistant.add_key" assistant::add_key: AddAssistantKey => NewAssistantKey,
        Admin T0 "Create a key for an assistant" "Create a key that opens chosen servers and \
        tools on this computer." ["mcp", "token", "connect", "http"];
    "assistant.replace_key" assistant::replace_key: ReplaceAssistantKey => NewAssistantKey,
        Admin T1 "Replace the key of an assistant" "Replace a key by a new one for the same \
        tools." ["mcp", "token", "rotate", "leaked"];
    "assistant.revoke_key" assistant::revoke_key: RevokeAssistantKey => (),
        Observer T1 "Revoke the key of an assistant" "Revoke a key, and end its open calls."
        ["mcp", "token", "delete", "disconnect"];
    "model.keys" model_key::list: ListModelKeys => Vec<ModelKeyView>,
        Observer Read "List the keys for models" "List the people and programs that have a key for \
        the models, with their usage." ["api key", "budget", "tokens", "llm"];
    "model.add_key" model_key::add: AddModelKey => NewModelKey,
        Admin T0 "Create a key for models" "Create a key with which a phone or a program without \
        Covey uses the models." ["api key", "phone", "lan", "openai", "llm"];
    "model.set_budget" model_key::set_budget: SetModelBudget => (),
        Admin T0 "Change the budget of a key" "Limit the tokens that a key uses in a day or a \
        month." ["api key", "quota", "limit", "llm"];
    "model.revoke_key" model_key::revoke: RevokeModelKey => (),
        Admin T1 "Revoke a key for models" "End the access of a key on all computers."
        ["api key", "delete", "lost", "llm"];
}
