// Reads the conformance records and type metadata that Swift's ABI lays down.
#include "conformances.h"

#include <stdint.h>

enum {
    kind_class = 0,
    kind_struct = 0x200,
    kind_enum = 0x201,
    kind_existential = 0x303,
    kind_existential_metatype = 0x306,
    has_superclass_constraint = 0x40000000,
    direct_descriptor = 0,
    indirect_descriptor = 1,
};

struct metadata {
    uintptr_t kind;
    // A class's superclass, or a metatype's instance type.
    const struct metadata *next;
};

struct existential {
    uintptr_t kind;
    uint32_t flags, protocol_count;
    const void *protocol;
};

struct conformance {
    int32_t protocol, type, witnesses;
    uint32_t flags;
};

extern const int32_t __start_swift5_protocol_conformances[], __stop_swift5_protocol_conformances[];
__attribute__((swiftcall)) const void *swift_getTypeContextDescriptor(const void *metadata);

// Follows a pointer that is relative to its own address.
static const void *follow(const int32_t *offset, int is_indirect) {
    const void *target = (const void *)((intptr_t)offset + (*offset & ~1));
    return is_indirect ? *(const void *const *)target : target;
}

size_t cairn_conforming_types(const void *existential, size_t *descriptors, size_t capacity) {
    const struct metadata *type = existential;
    if (type->kind == kind_existential_metatype) type = type->next;
    if (type->kind != kind_existential) return 0;
    const struct existential *any = (const void *)type;
    if (any->protocol_count != 1 || any->flags & has_superclass_constraint) return 0;

    size_t count = 0;
    for (const int32_t *record = __start_swift5_protocol_conformances;
         record < __stop_swift5_protocol_conformances; record++) {
        const struct conformance *one = follow(record, 0);
        if (follow(&one->protocol, one->protocol & 1) != any->protocol) continue;
        uint32_t reference = one->flags >> 3 & 7;
        if (reference != direct_descriptor && reference != indirect_descriptor) return 0;
        if (count < capacity) {
            descriptors[count] = (size_t)follow(&one->type, reference == indirect_descriptor);
        }
        count++;
    }
    return count;
}

size_t cairn_type_descriptor(const void *metadata) {
    const struct metadata *type = metadata;
    int is_root_class = type->kind == kind_class && !type->next;
    if (!is_root_class && type->kind != kind_struct && type->kind != kind_enum) return 0;
    return (size_t)swift_getTypeContextDescriptor(type);
}
