//! Decoder for the format described in `wire/format.rs`.
//!
//! Other crates call these methods for each field, and for each byte of an id. Without `#[inline]`,
//! the calls took 5 % of a voter's CPU time.

use std::fmt::Display;

use serde::de::{
    self, DeserializeSeed, EnumAccess, IntoDeserializer as _, MapAccess, SeqAccess, VariantAccess,
    Visitor,
};

use super::format::FormatError;

/// Serde deserializer that reads from a slice of bytes.
#[derive(Debug)]
pub(super) struct WireReader<'de> {
    /// Bytes that have not been read yet.
    pub(super) input: &'de [u8],
    /// Number of structs and enums that enclose the current position.
    depth: u8,
}

/// Reader of the elements of a list, map, tuple or struct.
struct PartReader<'a, 'de> {
    reader: &'a mut WireReader<'de>,
    /// Maximum number of elements that remain to be read.
    remaining: usize,
    /// `true` if parts may be missing, because an older version encoded the value.
    may_end_early: bool,
}

type ReadResult<T> = Result<T, FormatError>;

impl de::Error for FormatError {
    fn custom<T: Display>(message: T) -> Self {
        Self::Value(message.to_string())
    }
}

impl<'de> WireReader<'de> {
    /// Maximum nesting depth, so that hostile input cannot overflow the stack. No type of this
    /// crate is nested as deeply.
    const MAX_DEPTH: u8 = 100;

    pub(super) fn new(input: &'de [u8]) -> Self {
        Self { input, depth: 0 }
    }

    #[inline]
    fn byte(&mut self) -> ReadResult<u8> {
        let (first, rest) = self.input.split_first().ok_or(FormatError::End)?;
        self.input = rest;
        Ok(*first)
    }

    #[inline]
    fn take(&mut self, length: usize) -> ReadResult<&'de [u8]> {
        let (bytes, rest) = self.input.split_at_checked(length).ok_or(FormatError::End)?;
        self.input = rest;
        Ok(bytes)
    }

    fn array<const N: usize>(&mut self) -> ReadResult<[u8; N]> {
        self.take(N)?.try_into().map_err(|_| FormatError::End)
    }

    /// Reads a varint: seven bits per byte, the lowest first.
    fn number<T: TryFrom<u128>>(&mut self) -> ReadResult<T> {
        let mut number = 0_u128;
        for shift in (0..u128::BITS).step_by(7) {
            let byte = self.byte()?;
            number |= u128::from(byte & 0x7f) << shift;

            // The highest bit is set in every byte but the last.
            if byte & 0x80 == 0 {
                return T::try_from(number).map_err(|_| FormatError::Range);
            }
        }

        Err(FormatError::Range)
    }

    /// Reads a zigzag-encoded signed integer.
    fn signed<T: TryFrom<i128>>(&mut self) -> ReadResult<T> {
        // The lowest bit holds the sign: 0, 1, 2, 3 stand for 0, -1, 1, -2.
        let zigzag: u128 = self.number()?;
        let number = (zigzag >> 1).cast_signed() ^ -(zigzag & 1).cast_signed();
        T::try_from(number).map_err(|_| FormatError::Range)
    }

    /// Reads the number of elements. Each element takes at least one byte, so a count above the
    /// remaining input is an error.
    #[inline]
    fn count(&mut self) -> ReadResult<usize> {
        let count = self.number()?;
        if count > self.input.len() {
            Err(FormatError::End)
        } else {
            Ok(count)
        }
    }

    /// Reads bytes that are preceded by their length.
    #[inline]
    fn bytes(&mut self) -> ReadResult<&'de [u8]> {
        let length = self.number()?;
        self.take(length)
    }

    #[inline]
    fn text(&mut self) -> ReadResult<&'de str> {
        str::from_utf8(self.bytes()?).map_err(|_| FormatError::Range)
    }

    /// Runs `read` with `body` as the input. Bytes of `body` that remain belong to a later version,
    /// and are skipped.
    fn read_nested<T>(
        &mut self,
        body: &'de [u8],
        read: impl FnOnce(&mut Self) -> ReadResult<T>,
    ) -> ReadResult<T> {
        if self.depth == Self::MAX_DEPTH {
            return Err(FormatError::Range);
        }

        let rest = std::mem::replace(&mut self.input, body);
        self.depth += 1;
        let value = read(self)?;
        self.depth -= 1;
        self.input = rest;

        Ok(value)
    }
}

/// Implements `deserialize_*` methods, each from its name, the reading method and the visitor
/// method.
macro_rules! numbers {
    ($($method:ident $read:ident $visit:ident),* $(,)?) => {$(
        fn $method<V: Visitor<'de>>(self, visitor: V) -> ReadResult<V::Value> {
            visitor.$visit(self.$read()?)
        }
    )*};
}

impl<'de> de::Deserializer<'de> for &mut WireReader<'de> {
    type Error = FormatError;

    numbers! {
        deserialize_u8 byte visit_u8,
        deserialize_u16 number visit_u16,
        deserialize_u32 number visit_u32,
        deserialize_u64 number visit_u64,
        deserialize_u128 number visit_u128,
        deserialize_i16 signed visit_i16,
        deserialize_i32 signed visit_i32,
        deserialize_i64 signed visit_i64,
        deserialize_i128 signed visit_i128,
        deserialize_str text visit_borrowed_str,
        deserialize_string text visit_borrowed_str,
        deserialize_bytes bytes visit_borrowed_bytes,
        deserialize_byte_buf bytes visit_borrowed_bytes,
    }

    fn is_human_readable(&self) -> bool {
        false
    }

    fn deserialize_any<V: Visitor<'de>>(self, _: V) -> ReadResult<V::Value> {
        Err(FormatError::Untyped)
    }

    fn deserialize_identifier<V: Visitor<'de>>(self, _: V) -> ReadResult<V::Value> {
        Err(FormatError::Untyped)
    }

    fn deserialize_ignored_any<V: Visitor<'de>>(self, _: V) -> ReadResult<V::Value> {
        Err(FormatError::Untyped)
    }

    fn deserialize_bool<V: Visitor<'de>>(self, visitor: V) -> ReadResult<V::Value> {
        match self.byte()? {
            0 => visitor.visit_bool(false),
            1 => visitor.visit_bool(true),
            _ => Err(FormatError::Range),
        }
    }

    fn deserialize_i8<V: Visitor<'de>>(self, visitor: V) -> ReadResult<V::Value> {
        visitor.visit_i8(self.byte()?.cast_signed())
    }

    fn deserialize_f32<V: Visitor<'de>>(self, visitor: V) -> ReadResult<V::Value> {
        visitor.visit_f32(f32::from_le_bytes(self.array()?))
    }

    fn deserialize_f64<V: Visitor<'de>>(self, visitor: V) -> ReadResult<V::Value> {
        visitor.visit_f64(f64::from_le_bytes(self.array()?))
    }

    fn deserialize_char<V: Visitor<'de>>(self, visitor: V) -> ReadResult<V::Value> {
        let code = self.number()?;
        visitor.visit_char(char::from_u32(code).ok_or(FormatError::Range)?)
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> ReadResult<V::Value> {
        match self.byte()? {
            0 => visitor.visit_none(),
            1 => visitor.visit_some(self),
            _ => Err(FormatError::Range),
        }
    }

    fn deserialize_unit<V: Visitor<'de>>(self, visitor: V) -> ReadResult<V::Value> {
        // A unit takes one byte, because `count` relies on no element being empty.
        let _filler = self.byte()?;
        visitor.visit_unit()
    }

    fn deserialize_unit_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        visitor: V,
    ) -> ReadResult<V::Value> {
        self.deserialize_unit(visitor)
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        visitor: V,
    ) -> ReadResult<V::Value> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> ReadResult<V::Value> {
        let remaining = self.count()?;
        visitor.visit_seq(PartReader { reader: self, remaining, may_end_early: false })
    }

    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> ReadResult<V::Value> {
        let remaining = self.count()?;
        visitor.visit_map(PartReader { reader: self, remaining, may_end_early: false })
    }

    fn deserialize_tuple<V: Visitor<'de>>(
        self,
        remaining: usize,
        visitor: V,
    ) -> ReadResult<V::Value> {
        visitor.visit_seq(PartReader { reader: self, remaining, may_end_early: false })
    }

    fn deserialize_tuple_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        length: usize,
        visitor: V,
    ) -> ReadResult<V::Value> {
        self.deserialize_tuple(length, visitor)
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        fields: &'static [&'static str],
        visitor: V,
    ) -> ReadResult<V::Value> {
        let body = self.bytes()?;
        let remaining = fields.len();
        self.read_nested(body, |reader| {
            visitor.visit_seq(PartReader { reader, remaining, may_end_early: true })
        })
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _: &'static str,
        variants: &'static [&'static str],
        visitor: V,
    ) -> ReadResult<V::Value> {
        // The head is the variant's index times two, plus one if a body follows.
        let head: u64 = self.number()?;
        let has_body = head & 1 == 1;
        let body = if has_body { self.bytes()? } else { &[] };

        // A variant of a later version has its own error, so that callers can tell it from damage.
        let index = u32::try_from(head >> 1).map_err(|_| FormatError::Range)?;
        if usize::try_from(index).is_ok_and(|index| index >= variants.len()) {
            return Err(FormatError::Variant(index));
        }

        self.read_nested(body, |reader| visitor.visit_enum(WireVariant { reader, index }))
    }
}

impl<'de> SeqAccess<'de> for PartReader<'_, 'de> {
    type Error = FormatError;

    fn next_element_seed<T: DeserializeSeed<'de>>(
        &mut self,
        seed: T,
    ) -> ReadResult<Option<T::Value>> {
        // Serde fills in the defaults of the fields that an older version did not write.
        let ended_early = self.may_end_early && self.reader.input.is_empty();
        if self.remaining == 0 || ended_early {
            return Ok(None);
        }

        self.remaining -= 1;
        seed.deserialize(&mut *self.reader).map(Some)
    }

    #[inline]
    fn size_hint(&self) -> Option<usize> {
        Some(self.remaining)
    }
}

impl<'de> MapAccess<'de> for PartReader<'_, 'de> {
    type Error = FormatError;

    fn next_key_seed<K: DeserializeSeed<'de>>(&mut self, seed: K) -> ReadResult<Option<K::Value>> {
        self.next_element_seed(seed)
    }

    fn next_value_seed<V: DeserializeSeed<'de>>(&mut self, seed: V) -> ReadResult<V::Value> {
        seed.deserialize(&mut *self.reader)
    }

    #[inline]
    fn size_hint(&self) -> Option<usize> {
        Some(self.remaining)
    }
}

/// Variant of an enum; the input is its body.
struct WireVariant<'a, 'de> {
    reader: &'a mut WireReader<'de>,
    index: u32,
}

impl<'de> EnumAccess<'de> for WireVariant<'_, 'de> {
    type Error = FormatError;
    type Variant = Self;

    fn variant_seed<V: DeserializeSeed<'de>>(self, seed: V) -> ReadResult<(V::Value, Self)> {
        let index: ReadResult<V::Value> = seed.deserialize(self.index.into_deserializer());
        Ok((index?, self))
    }
}

impl<'de> VariantAccess<'de> for WireVariant<'_, 'de> {
    type Error = FormatError;

    fn unit_variant(self) -> ReadResult<()> {
        Ok(())
    }

    fn newtype_variant_seed<T: DeserializeSeed<'de>>(self, seed: T) -> ReadResult<T::Value> {
        seed.deserialize(self.reader)
    }

    fn tuple_variant<V: Visitor<'de>>(self, remaining: usize, visitor: V) -> ReadResult<V::Value> {
        visitor.visit_seq(PartReader { reader: self.reader, remaining, may_end_early: true })
    }

    fn struct_variant<V: Visitor<'de>>(
        self,
        fields: &'static [&'static str],
        visitor: V,
    ) -> ReadResult<V::Value> {
        self.tuple_variant(fields.len(), visitor)
    }
}
