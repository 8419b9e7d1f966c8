//! Stacks that publish ports at their own virtual address, as with `192.168.1.53:53:53`.
//!
//! An address in `ports` normally pins a stack to the computer that has the address. A stack's own
//! address moves with the stack, so this module takes that pin back.

use covey_types::agent::PlacementStrategy;

use crate::{
    compare::ClusterContents,
    plan::{ImportPlan, ImportedAgent, PINNED_NOTE},
};

impl ClusterContents {
    /// Unpins the stacks of `plan` that only their own address pins, and corrects the notes.
    pub fn unpin_plan(&self, plan: &mut ImportPlan) {
        for stack in &mut plan.agents {
            if self.is_pinned_by_own_address(stack) {
                let outdated = format!("{} {PINNED_NOTE}", stack.spec.name);
                plan.notes.0.retain(|note| !note.text.starts_with(&outdated));
            }
            self.unpin(stack);
        }
    }

    pub(crate) fn unpin(&self, stack: &mut ImportedAgent) {
        if self.is_pinned_by_own_address(stack)
            && stack.spec.placement.strategy == PlacementStrategy::Pinned
        {
            stack.spec.placement.strategy = PlacementStrategy::default();
        }
    }

    fn is_pinned_by_own_address(&self, stack: &ImportedAgent) -> bool {
        let own = self.addresses.get(&stack.spec.name);
        own.is_some() && own == stack.pinning_address.as_ref()
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use covey_types::Name;

    use super::*;
    use crate::{ImportOptions, plan_text};

    #[test]
    fn only_the_own_address_leaves_a_stack_free_to_move() {
        let addresses = [(Name::new("dns").unwrap(), [10, 0, 0, 53].into())].into();
        let contents = ClusterContents { addresses, ..ClusterContents::default() };

        for (ports, is_pinned) in [
            ("'10.0.0.53:53:53', '10.0.0.53:53:53/udp'", false),
            ("'10.0.0.5:53:53'", true),
            ("'10.0.0.53:53:53', '10.0.0.5:80:80'", true),
        ] {
            let text = format!("name: dns\nservices: {{ app: {{ image: a, ports: [{ports}] }} }}");
            let options = ImportOptions::default();
            let mut plan = plan_text(Path::new("compose.yaml"), text, &options).unwrap();

            contents.unpin_plan(&mut plan);

            let has_note = plan.notes.0.iter().any(|note| note.text.contains(PINNED_NOTE));
            assert_eq!([plan.agents[0].is_pinned(), has_note], [is_pinned; 2], "{ports}");
        }
    }
}
