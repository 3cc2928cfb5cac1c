// The files in the Embedded folders of features and of the demo, built into the program. An edit to
// one recompiles every target that imports this, so it is for large files that rarely change.
// Texts end in NUL.
#ifndef CAIRN_FEATURE_FILES_H
#define CAIRN_FEATURE_FILES_H

// The standard HL7 v2 mapping, and the texts that each `{name}` in it stands for.
extern const unsigned char *const _Nonnull cairn_hl7_tables;
extern const unsigned char *const _Nonnull cairn_hl7_fragments;

// A file that `cairn program new` writes for one language.
typedef struct {
    const char *_Nonnull language;
    const char *_Nonnull name;
    const unsigned char *_Nonnull text;
} cairn_template;

extern const cairn_template *const _Nonnull cairn_templates;
extern const long cairn_template_count;
// The tests.json of every language.
extern const unsigned char *const _Nonnull cairn_template_tests;

// The anchor contract's bytecode, in hexadecimal.
extern const unsigned char *const _Nonnull cairn_anchor_creation;
extern const unsigned char *const _Nonnull cairn_anchor_runtime;

// The WebAssembly module of Examples/Rebate.
extern const unsigned char *const _Nonnull cairn_rebate;
extern const long cairn_rebate_count;

// R4's required value sets and their code systems, from HL7's definitions (CC0-1.0).
extern const unsigned char *const _Nonnull cairn_core_terminology;

// The Python script that reads Excel workbooks.
extern const unsigned char *const _Nonnull cairn_workbook_reader;

#endif
