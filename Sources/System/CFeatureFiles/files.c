#pragma clang diagnostic ignored "-Wc23-extensions"

#include "CFeatureFiles.h"

const unsigned char *const cairn_hl7_tables = (const unsigned char[]){
#embed "../../Features/Connectors/HL7v2/Embedded/resources.ini" suffix(, '\n', )
#embed "../../Features/Connectors/HL7v2/Embedded/datatypes.ini" suffix(, '\n', )
#embed "../../Features/Connectors/HL7v2/Embedded/dosages.ini" suffix(, '\n', )
#embed "../../Features/Connectors/HL7v2/Embedded/orders.ini" suffix(, '\n', )
#embed "../../Features/Connectors/HL7v2/Embedded/codes.ini" suffix(, '\n', )
#embed "../../Features/Connectors/HL7v2/Embedded/statuses.ini" suffix(, '\n', )
#embed "../../Features/Connectors/HL7v2/Embedded/restrictions.ini" suffix(, '\n', )
    0};

const unsigned char *const cairn_hl7_fragments = (const unsigned char[]){
#embed "../../Features/Connectors/HL7v2/Embedded/fragments.ini" suffix(,)
    0};

// Swift templates end in .in, so that no tool takes them for sources of this package.
static const cairn_template templates[] = {
    {"c", "build.sh", (const unsigned char[]){
#embed "../../Features/Operations/Programs/Embedded/c/build.sh" suffix(,)
    0}},
    {"c", "cairn.h", (const unsigned char[]){
#embed "../../Features/Operations/Programs/Embedded/c/cairn.h" suffix(,)
    0}},
    {"c", "program.c", (const unsigned char[]){
#embed "../../Features/Operations/Programs/Embedded/c/program.c" suffix(,)
    0}},
    {"rust", "build.sh", (const unsigned char[]){
#embed "../../Features/Operations/Programs/Embedded/rust/build.sh" suffix(,)
    0}},
    {"rust", "cairn.rs", (const unsigned char[]){
#embed "../../Features/Operations/Programs/Embedded/rust/cairn.rs" suffix(,)
    0}},
    {"rust", "program.rs", (const unsigned char[]){
#embed "../../Features/Operations/Programs/Embedded/rust/program.rs" suffix(,)
    0}},
    {"swift", "Cairn.swift", (const unsigned char[]){
#embed "../../Features/Operations/Programs/Embedded/swift/Cairn.swift.in" suffix(,)
    0}},
    {"swift", "Program.swift", (const unsigned char[]){
#embed "../../Features/Operations/Programs/Embedded/swift/Program.swift.in" suffix(,)
    0}},
    {"swift", "build.sh", (const unsigned char[]){
#embed "../../Features/Operations/Programs/Embedded/swift/build.sh" suffix(,)
    0}},
    {"swift", "runtime.c", (const unsigned char[]){
#embed "../../Features/Operations/Programs/Embedded/swift/runtime.c" suffix(,)
    0}},
};
const cairn_template *const cairn_templates = templates;
const long cairn_template_count = sizeof templates / sizeof *templates;

const unsigned char *const cairn_template_tests = (const unsigned char[]){
#embed "../../Features/Operations/Programs/Embedded/tests.json" suffix(,)
    0};

const unsigned char *const cairn_anchor_creation = (const unsigned char[]){
#embed "../../Features/Operations/PublicAnchor/Embedded/Generated/creation.hex" suffix(,)
    0};

const unsigned char *const cairn_anchor_runtime = (const unsigned char[]){
#embed "../../Features/Operations/PublicAnchor/Embedded/Generated/runtime.hex" suffix(,)
    0};

const unsigned char *const cairn_workbook_reader = (const unsigned char[]){
#embed "../../Features/Connectors/Spreadsheets/Embedded/workbook.py" suffix(,)
    0};

const unsigned char *const cairn_core_terminology = (const unsigned char[]){
#embed "../../Features/FHIR/Terminology/Embedded/Generated/core-terminology.txt" suffix(,)
    0};

static const unsigned char rebate[] = {
#embed "../../App/Demo/Embedded/Generated/rebate.wasm"
};
const unsigned char *const cairn_rebate = rebate;
const long cairn_rebate_count = sizeof rebate;
