//! Empty counterparts of the items in `generator.rs`.

pub use covey_typescript_derive::TS;

/// Reference to a type, which only the generator can follow.
#[derive(Clone, Copy, Debug)]
pub struct TypeRef;

impl TypeRef {
    /// Returns a reference to `T`.
    #[must_use]
    pub const fn of<T>() -> Self {
        Self
    }
}

/// Gives each Rust type the stated TypeScript type. Here it only checks that the types exist.
#[macro_export]
macro_rules! plain_types {
    ($($name:ty => $text:literal),* $(,)?) => {
        $(const _: $crate::TypeRef = $crate::TypeRef::of::<$name>();)*
    };
}
