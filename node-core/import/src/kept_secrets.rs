//! Variables that stay secrets when a file is applied again.
//!
//! The variables of a file go into the specification. An existing agent may get some of them from
//! secrets under its name, whose readers its owner may have chosen. The file then supplies the
//! values of these secrets, so that an unchanged file changes nothing.

use std::collections::BTreeMap;

use covey_types::{
    agent::{AgentSpec, Runtime},
    secret::{SecretName, SecretValue},
};

use crate::plan::{ImportedAgent, ImportedSecret};

impl ImportedAgent {
    /// Moves the variables that `stored` gets from its own secrets back into these secrets.
    pub fn keep_secrets(&mut self, stored: &AgentSpec) {
        let scope = format!("{}/", stored.name);
        let is_own = |name: &&SecretName| name.as_str().starts_with(&scope);
        let Self { spec, secrets, .. } = self;

        match (&mut spec.runtime, &stored.runtime) {
            (Runtime::Program(program), Runtime::Program(_)) => {
                let names = stored.secrets.iter().filter(is_own);
                spec.secrets.extend(take_variables(&mut program.env, names, secrets));
            }
            (Runtime::Project(project), Runtime::Project(stored_project)) => {
                for (name, service) in &mut project.services {
                    let stored_service = stored_project.services.get(name);
                    let names =
                        stored_service.into_iter().flat_map(|it| &it.secrets).filter(is_own);
                    service
                        .secrets
                        .extend(take_variables(&mut service.env, names, secrets));
                }

                let missing = project.secrets().into_iter().filter(|it| !spec.secrets.contains(it));
                let missing: Vec<SecretName> = missing.cloned().collect();
                spec.secrets.extend(missing);
                if !project.standalone {
                    spec.secrets.sort();
                }
            }
            _ => {}
        }
    }
}

/// Moves the variables of the secrets `names` from `env` to `secrets`, and returns the names that
/// were found.
fn take_variables<'a>(
    env: &mut BTreeMap<String, String>,
    names: impl Iterator<Item = &'a SecretName>,
    secrets: &mut Vec<ImportedSecret>,
) -> Vec<SecretName> {
    let mut taken = Vec::new();
    for name in names {
        let text = env.get(name.variable()).filter(|text| !text.is_empty());
        let Some(value) = text.and_then(|text| SecretValue::new(text.clone()).ok()) else {
            continue;
        };

        // Services that have shared a secret may have different values now.
        match secrets.iter().find(|secret| secret.name == *name) {
            Some(secret) if secret.value != value => continue,
            Some(_) => {}
            None => secrets.push(ImportedSecret { name: name.clone(), value }),
        }
        env.remove(name.variable());
        taken.push(name.clone());
    }

    taken
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use crate::{
        ImportOptions, plan_text,
        tests::{cluster_of, summary},
    };

    #[test]
    fn stack_whose_variables_are_secrets_is_unchanged_by_its_file() {
        let plan = |db: &str| {
            let text = format!(
                "name: shop\nservices:\n  app: {{ image: x, environment: {{ PW: a, TZ: UTC }} }}\n  \
                 db: {{ image: x, environment: {{ PW: {db} }} }}"
            );
            plan_text(Path::new("compose.yaml"), text, &ImportOptions::default()).unwrap()
        };
        let shared = SecretName::new("shop/app/PW").unwrap();
        let mut stored = plan("a");
        let agent = &mut stored.agents[0];
        let Runtime::Project(project) = &mut agent.spec.runtime else {
            panic!()
        };
        for service in project.services.values_mut() {
            service.env.remove("PW");
            service.secrets.push(shared.clone());
        }
        agent.spec.secrets.push(shared.clone());
        agent.secrets.push(ImportedSecret {
            name: shared,
            value: SecretValue::new("a".to_owned()).unwrap(),
        });
        let cluster = cluster_of(&stored);
        let [same, split] = ["a", "b"].map(|db| {
            let mut plan = plan(db);
            plan.agents[0].keep_secrets(&cluster.agents[0].spec);
            plan
        });

        assert_eq!(summary(&cluster.compare(&same)), ["Keep shop"]);
        assert_eq!(cluster.outside_changes(&cluster.agents[0].spec), []);
        let services = &split.agents[0].spec.compose_project().unwrap().services;
        assert_eq!((services["app"].secrets.len(), &*services["db"].env["PW"]), (1, "b"));
        assert_eq!(split.agents[0].spec.check(), Ok(()));
    }
}
