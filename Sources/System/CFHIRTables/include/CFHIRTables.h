// The tables of FHIR, FHIRPath and Profiles, built into the program. The generated ones are from
// the HL7 FHIR R4 (4.0.1) definitions, which are CC0-1.0, and from UCUM, under the licence in
// Sources/Core/FHIRPath/Embedded/NOTICE.
#ifndef CAIRN_FHIR_TABLES_H
#define CAIRN_FHIR_TABLES_H

// UTF-8 text, without its final newline.
typedef struct {
    const unsigned char *_Nonnull bytes;
    long count;
} cairn_table;

// The elements of all resources and types.
cairn_table cairn_fhir_definitions(void);
// The codes of the required bindings.
cairn_table cairn_fhir_value_sets(void);
// The paths of search parameters and compartments.
cairn_table cairn_fhir_search(void);
// The summary and modifier elements of each type.
cairn_table cairn_fhir_summary(void);
// The codes that mark data as sensitive.
cairn_table cairn_fhir_sensitivity(void);
// FHIRPath's types, elements and invariants.
cairn_table cairn_fhir_model(void);
// The prefixes and units of UCUM.
cairn_table cairn_fhir_units(void);
// R4's own extensions and profiles, with their codes.
cairn_table cairn_fhir_core_profiles(void);

#endif
