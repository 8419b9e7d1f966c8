//! Finds the numbers that JSON can't hold.
//!
//! `serde_json` writes them as `null` without an error, so `Some(f64::NAN)` would come back as
//! `None`. Only a serializer sees the difference.

use serde::{
    Serialize, Serializer,
    ser::{self, Error as _},
};
use serde_json::{Error, Result};

/// Fails if `value` contains `NaN` or an infinity.
pub(super) fn check<T: Serialize + ?Sized>(value: &T) -> Result<()> {
    value.serialize(Checker)
}

struct Checker;

/// Defines methods that ignore their arguments, and return `$result`.
macro_rules! accept {
    ($output:ty = $result:expr; $($method:ident($($argument:ty),*))*) => {
        $(fn $method(self, $(_: $argument),*) -> Result<$output> {
            Ok($result)
        })*
    };
}

impl Serializer for Checker {
    type Ok = ();
    type Error = Error;
    type SerializeSeq = Self;
    type SerializeTuple = Self;
    type SerializeTupleStruct = Self;
    type SerializeTupleVariant = Self;
    type SerializeMap = Self;
    type SerializeStruct = Self;
    type SerializeStructVariant = Self;

    accept! {
        () = ();
        serialize_bool(bool) serialize_char(char) serialize_str(&str) serialize_bytes(&[u8])
        serialize_i8(i8) serialize_i16(i16) serialize_i32(i32) serialize_i64(i64)
        serialize_u8(u8) serialize_u16(u16) serialize_u32(u32) serialize_u64(u64)
        serialize_i128(i128) serialize_u128(u128) serialize_none() serialize_unit()
        serialize_unit_struct(&'static str) serialize_unit_variant(&'static str, u32, &'static str)
    }

    accept! {
        Self = Self;
        serialize_seq(Option<usize>) serialize_map(Option<usize>) serialize_tuple(usize)
        serialize_tuple_struct(&'static str, usize) serialize_struct(&'static str, usize)
        serialize_tuple_variant(&'static str, u32, &'static str, usize)
        serialize_struct_variant(&'static str, u32, &'static str, usize)
    }

    fn serialize_f32(self, number: f32) -> Result<()> {
        self.serialize_f64(number.into())
    }

    fn serialize_f64(self, number: f64) -> Result<()> {
        if number.is_finite() {
            return Ok(());
        }
        Err(Error::custom(format!("JSON can't hold the number {number}")))
    }

    fn serialize_some<T: Serialize + ?Sized>(self, value: &T) -> Result<()> {
        check(value)
    }

    fn serialize_newtype_struct<T: Serialize + ?Sized>(
        self,
        _name: &'static str,
        value: &T,
    ) -> Result<()> {
        check(value)
    }

    fn serialize_newtype_variant<T: Serialize + ?Sized>(
        self,
        _name: &'static str,
        _index: u32,
        _variant: &'static str,
        value: &T,
    ) -> Result<()> {
        check(value)
    }
}

/// Implements the trait for a compound value, with methods that check each of its parts.
macro_rules! check_parts {
    ($compound:ident: $($method:ident($($name:ty)?)),+) => {
        impl ser::$compound for Checker {
            type Ok = ();
            type Error = Error;

            $(fn $method<T: Serialize + ?Sized>(&mut self, $(_: $name,)? part: &T) -> Result<()> {
                check(part)
            })+

            fn end(self) -> Result<()> {
                Ok(())
            }
        }
    };
}

check_parts!(SerializeSeq: serialize_element());
check_parts!(SerializeTuple: serialize_element());
check_parts!(SerializeTupleStruct: serialize_field());
check_parts!(SerializeTupleVariant: serialize_field());
check_parts!(SerializeMap: serialize_key(), serialize_value());
check_parts!(SerializeStruct: serialize_field(&'static str));
check_parts!(SerializeStructVariant: serialize_field(&'static str));
