//! The real ts-rs, and a collection of the declarations that it generates.

use std::{
    any::TypeId,
    collections::{BTreeMap, BTreeSet},
    fmt,
};

pub use ts_rs::*;

/// Reference to a type, which [`Declarations::add`] follows.
#[derive(Clone, Copy, Debug)]
pub struct TypeRef(fn(&mut Declarations) -> String);

impl TypeRef {
    /// Returns a reference to `T`.
    #[must_use]
    pub const fn of<T: TS + 'static>() -> Self {
        Self(|declarations| {
            declarations.visit::<T>();
            T::name(&declarations.config)
        })
    }
}

/// Gives each Rust type the stated TypeScript type, such as `Name => "string"`.
#[macro_export]
macro_rules! plain_types {
    ($($name:ty => $text:literal),* $(,)?) => {$(
        impl $crate::TS for $name {
            type WithoutGenerics = Self;
            type OptionInnerType = Self;

            fn name(_: &$crate::Config) -> String {
                $text.to_owned()
            }

            fn inline(_: &$crate::Config) -> String {
                $text.to_owned()
            }
        }
    )*};
}

/// Collects the declaration of every visited type once, by name.
pub struct Declarations {
    config: Config,
    by_name: BTreeMap<String, String>,
    /// Types of the standard library that were visited. Prevents endless recursion through `Box`.
    seen_std_types: BTreeSet<TypeId>,
}

impl Declarations {
    /// Declares a type and all types that it contains. Returns its name in TypeScript.
    pub fn add(&mut self, reference: TypeRef) -> String {
        reference.0(self)
    }

    /// Returns the declarations, ordered by name.
    #[must_use]
    pub fn into_text(self) -> String {
        Vec::from_iter(self.by_name.into_values()).join("\n\n")
    }
}

impl Default for Declarations {
    fn default() -> Self {
        // `JSON.parse` yields no `bigint`.
        let config = Config::new().with_large_int("number");
        Self { config, by_name: BTreeMap::new(), seen_std_types: BTreeSet::new() }
    }
}

impl fmt::Debug for Declarations {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.by_name.keys()).finish()
    }
}

impl TypeVisitor for Declarations {
    fn visit<T: TS + 'static + ?Sized>(&mut self) {
        if T::output_path().is_none() {
            // Types of the standard library need no declaration, but their parameters may be types
            // of Covey.
            if self.seen_std_types.insert(TypeId::of::<T>()) {
                T::visit_generics(self);
                T::visit_dependencies(self);
            }
            return;
        }

        let name = T::ident(&self.config);
        if self.by_name.contains_key(&name) {
            return;
        }

        let docs = T::docs().unwrap_or_default();
        let declaration = format!("{docs}export {}", T::decl(&self.config));
        self.by_name.insert(name, declaration);

        T::visit_dependencies(self);
        T::visit_generics(self);
    }
}
