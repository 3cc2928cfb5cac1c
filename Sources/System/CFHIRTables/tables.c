#pragma clang diagnostic ignored "-Wc23-extensions"

#include "CFHIRTables.h"

#define TABLE(name) \
    cairn_table cairn_fhir_##name(void) { \
        return (cairn_table){name, sizeof name - (name[sizeof name - 1] == '\n')}; \
    }

static const unsigned char definitions[] = {
#embed "../../Core/FHIR/Embedded/Generated/definitions.txt"
};
TABLE(definitions)

static const unsigned char value_sets[] = {
#embed "../../Core/FHIR/Embedded/Generated/value-sets.txt"
};
TABLE(value_sets)

static const unsigned char search[] = {
#embed "../../Core/FHIR/Embedded/Generated/search.txt"
};
TABLE(search)

static const unsigned char summary[] = {
#embed "../../Core/FHIR/Embedded/Generated/summary.txt"
};
TABLE(summary)

static const unsigned char sensitivity[] = {
#embed "../../Core/FHIR/Embedded/sensitivity.txt"
};
TABLE(sensitivity)

static const unsigned char model[] = {
#embed "../../Core/FHIRPath/Embedded/Generated/model.txt"
};
TABLE(model)

static const unsigned char units[] = {
#embed "../../Core/FHIRPath/Embedded/Generated/units.txt"
};
TABLE(units)

static const unsigned char core_profiles[] = {
#embed "../../Features/FHIR/Profiles/Embedded/Generated/core-profiles.ndjson"
};
TABLE(core_profiles)
