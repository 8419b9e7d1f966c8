//! Encoder for the format described in `wire/format.rs`.
//!
//! Other crates call these methods for each field, and for each byte of an id. Without `#[inline]`,
//! the calls took 5 % of a voter's CPU time.

use std::fmt::Display;

use serde::ser::{self, Serialize};

use super::format::FormatError;

/// Serde serializer that appends to a buffer.
#[derive(Debug)]
pub(super) struct WireWriter {
    pub(super) bytes: Vec<u8>,
}

/// Writer of the elements of a list, map, tuple or struct.
#[derive(Debug)]
pub(super) struct PartWriter<'a> {
    writer: &'a mut WireWriter,
    /// Offset of the body, if its length in bytes must be filled in at the end.
    start: Option<usize>,
}

type WriteResult = Result<(), FormatError>;

impl ser::Error for FormatError {
    fn custom<T: Display>(message: T) -> Self {
        Self::Value(message.to_string())
    }
}

impl WireWriter {
    /// Writes seven bits per byte, the lowest first; the eighth bit marks a continuation.
    #[inline]
    fn number(&mut self, mut number: u128) {
        while number > 0x7f {
            self.bytes.push(low_bits(number) | 0x80);
            number >>= 7;
        }
        self.bytes.push(low_bits(number));
    }

    /// Writes a signed integer in zigzag encoding, so that small numbers of either sign take few
    /// bytes.
    fn signed(&mut self, number: i128) {
        self.number((number.wrapping_shl(1) ^ (number >> 127)).cast_unsigned());
    }

    #[inline]
    fn length(&mut self, length: usize) {
        self.number(u128::try_from(length).unwrap_or(u128::MAX));
    }

    /// Reserves one byte for the length prefix of a body, which suffices for most lengths. Returns
    /// the offset of the body.
    #[inline]
    fn begin_body(&mut self) -> usize {
        self.bytes.push(0);
        self.bytes.len()
    }

    /// Writes the length prefix of the body that begins at `start`, and makes room if the prefix
    /// needs more than the reserved byte.
    fn end_body(&mut self, start: usize) {
        let length = self.bytes.len() - start;
        let prefix_offset = start - 1;

        if let Ok(short_length @ 0..=0x7f) = u8::try_from(length)
            && let Some(reserved_byte) = self.bytes.get_mut(prefix_offset)
        {
            *reserved_byte = short_length;
            return;
        }

        // The prefix takes several bytes, so the body has to move.
        let mut prefix = Self { bytes: Vec::new() };
        prefix.length(length);
        drop(self.bytes.splice(prefix_offset..start, prefix.bytes));
    }

    /// Writes the head of a variant: its index, and in the lowest bit whether a body follows.
    #[inline]
    fn variant(&mut self, index: u32, has_body: bool) {
        self.number(u128::from(index) << 1 | u128::from(has_body));
    }

    /// Begins a list, map or tuple, whose elements simply follow each other.
    #[inline]
    fn plain_parts(&mut self) -> PartWriter<'_> {
        PartWriter { writer: self, start: None }
    }

    /// Begins a struct or variant. Its length in bytes comes first, so that an older version can
    /// skip the fields that it does not know.
    #[inline]
    fn prefixed_parts(&mut self) -> PartWriter<'_> {
        let start = self.begin_body();
        PartWriter { writer: self, start: Some(start) }
    }
}

/// Returns the lowest seven bits.
fn low_bits(number: u128) -> u8 {
    u8::try_from(number & 0x7f).unwrap_or_default()
}

impl<'a> ser::Serializer for &'a mut WireWriter {
    type Ok = ();
    type Error = FormatError;
    type SerializeSeq = PartWriter<'a>;
    type SerializeTuple = PartWriter<'a>;
    type SerializeTupleStruct = PartWriter<'a>;
    type SerializeTupleVariant = PartWriter<'a>;
    type SerializeMap = PartWriter<'a>;
    type SerializeStruct = PartWriter<'a>;
    type SerializeStructVariant = PartWriter<'a>;

    fn is_human_readable(&self) -> bool {
        false
    }

    fn serialize_bool(self, value: bool) -> WriteResult {
        self.serialize_u8(u8::from(value))
    }

    fn serialize_i8(self, value: i8) -> WriteResult {
        self.serialize_u8(value.cast_unsigned())
    }

    fn serialize_i16(self, value: i16) -> WriteResult {
        self.serialize_i128(value.into())
    }

    fn serialize_i32(self, value: i32) -> WriteResult {
        self.serialize_i128(value.into())
    }

    fn serialize_i64(self, value: i64) -> WriteResult {
        self.serialize_i128(value.into())
    }

    fn serialize_i128(self, value: i128) -> WriteResult {
        self.signed(value);
        Ok(())
    }

    #[inline]
    fn serialize_u8(self, value: u8) -> WriteResult {
        self.bytes.push(value);
        Ok(())
    }

    #[inline]
    fn serialize_u16(self, value: u16) -> WriteResult {
        self.serialize_u128(value.into())
    }

    #[inline]
    fn serialize_u32(self, value: u32) -> WriteResult {
        self.serialize_u128(value.into())
    }

    #[inline]
    fn serialize_u64(self, value: u64) -> WriteResult {
        self.serialize_u128(value.into())
    }

    #[inline]
    fn serialize_u128(self, value: u128) -> WriteResult {
        self.number(value);
        Ok(())
    }

    fn serialize_f32(self, value: f32) -> WriteResult {
        self.bytes.extend(value.to_le_bytes());
        Ok(())
    }

    fn serialize_f64(self, value: f64) -> WriteResult {
        self.bytes.extend(value.to_le_bytes());
        Ok(())
    }

    fn serialize_char(self, value: char) -> WriteResult {
        self.serialize_u32(value.into())
    }

    #[inline]
    fn serialize_str(self, value: &str) -> WriteResult {
        self.serialize_bytes(value.as_bytes())
    }

    #[inline]
    fn serialize_bytes(self, value: &[u8]) -> WriteResult {
        self.length(value.len());
        self.bytes.extend_from_slice(value);
        Ok(())
    }

    #[inline]
    fn serialize_none(self) -> WriteResult {
        self.serialize_u8(0)
    }

    fn serialize_some<T: ?Sized + Serialize>(self, value: &T) -> WriteResult {
        self.bytes.push(1);
        value.serialize(self)
    }

    fn serialize_unit(self) -> WriteResult {
        // The reader relies on every element of a list taking at least one byte.
        self.serialize_u8(0)
    }

    fn serialize_unit_struct(self, _: &'static str) -> WriteResult {
        self.serialize_unit()
    }

    #[inline]
    fn serialize_unit_variant(self, _: &'static str, index: u32, _: &'static str) -> WriteResult {
        let has_body = false;
        self.variant(index, has_body);
        Ok(())
    }

    fn serialize_newtype_struct<T: ?Sized + Serialize>(
        self,
        _: &'static str,
        value: &T,
    ) -> WriteResult {
        value.serialize(self)
    }

    fn serialize_newtype_variant<T: ?Sized + Serialize>(
        self,
        _: &'static str,
        index: u32,
        _: &'static str,
        value: &T,
    ) -> WriteResult {
        let has_body = true;
        self.variant(index, has_body);

        let start = self.begin_body();
        value.serialize(&mut *self)?;
        self.end_body(start);
        Ok(())
    }

    #[inline]
    fn serialize_seq(self, length: Option<usize>) -> Result<PartWriter<'a>, FormatError> {
        self.length(length.ok_or(FormatError::Length)?);
        Ok(self.plain_parts())
    }

    #[inline]
    fn serialize_tuple(self, _: usize) -> Result<PartWriter<'a>, FormatError> {
        Ok(self.plain_parts())
    }

    fn serialize_tuple_struct(
        self,
        _: &'static str,
        _: usize,
    ) -> Result<PartWriter<'a>, FormatError> {
        Ok(self.plain_parts())
    }

    #[inline]
    fn serialize_tuple_variant(
        self,
        _: &'static str,
        index: u32,
        _: &'static str,
        _: usize,
    ) -> Result<PartWriter<'a>, FormatError> {
        let has_body = true;
        self.variant(index, has_body);
        Ok(self.prefixed_parts())
    }

    fn serialize_map(self, length: Option<usize>) -> Result<PartWriter<'a>, FormatError> {
        self.serialize_seq(length)
    }

    #[inline]
    fn serialize_struct(self, _: &'static str, _: usize) -> Result<PartWriter<'a>, FormatError> {
        Ok(self.prefixed_parts())
    }

    #[inline]
    fn serialize_struct_variant(
        self,
        name: &'static str,
        index: u32,
        variant: &'static str,
        length: usize,
    ) -> Result<PartWriter<'a>, FormatError> {
        self.serialize_tuple_variant(name, index, variant, length)
    }
}

impl PartWriter<'_> {
    fn add<T: ?Sized + Serialize>(&mut self, value: &T) -> WriteResult {
        value.serialize(&mut *self.writer)
    }

    #[inline]
    fn finish(self) -> WriteResult {
        if let Some(start) = self.start {
            self.writer.end_body(start);
        }
        Ok(())
    }
}

/// Implements a serde trait for values with unnamed parts.
macro_rules! parts {
    ($($serde_trait:ident $add:ident),*) => {$(
        impl ser::$serde_trait for PartWriter<'_> {
            type Ok = ();
            type Error = FormatError;

            fn $add<T: ?Sized + Serialize>(&mut self, value: &T) -> WriteResult {
                self.add(value)
            }

            #[inline]
            fn end(self) -> WriteResult {
                self.finish()
            }
        }
    )*};
}

parts!(
    SerializeSeq serialize_element,
    SerializeTuple serialize_element,
    SerializeTupleStruct serialize_field,
    SerializeTupleVariant serialize_field
);

/// Implements a serde trait for values with named parts.
macro_rules! fields {
    ($($serde_trait:ident),*) => {$(
        impl ser::$serde_trait for PartWriter<'_> {
            type Ok = ();
            type Error = FormatError;

            fn serialize_field<T: ?Sized + Serialize>(
                &mut self,
                _: &'static str,
                value: &T,
            ) -> WriteResult {
                self.add(value)
            }

            #[inline]
            fn end(self) -> WriteResult {
                self.finish()
            }
        }
    )*};
}

fields!(SerializeStruct, SerializeStructVariant);

impl ser::SerializeMap for PartWriter<'_> {
    type Ok = ();
    type Error = FormatError;

    fn serialize_key<T: ?Sized + Serialize>(&mut self, key: &T) -> WriteResult {
        self.add(key)
    }

    fn serialize_value<T: ?Sized + Serialize>(&mut self, value: &T) -> WriteResult {
        self.add(value)
    }

    #[inline]
    fn end(self) -> WriteResult {
        self.finish()
    }
}
