#pragma once
#include <stddef.h>

/// Lists the descriptors of the types for which this program declares a conformance to P.
///
/// `existential` is the metadata of `any P` or `any P.Type`; for any other type there are none.
/// Stores at most `capacity` descriptors, and returns how many there are.
size_t cairn_conforming_types(const void *existential, size_t *descriptors, size_t capacity);

/// The descriptor of a struct, an enum or a root class. 0 for any other type, which may pass a cast
/// without a conformance of its own.
size_t cairn_type_descriptor(const void *metadata);
