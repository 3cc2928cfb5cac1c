// The translations in po/, built into the program (docs/guides/languages.md).
#ifndef CAIRN_CATALOGS_H
#define CAIRN_CATALOGS_H

// The PO files of a language, one after another, ending in NUL. NULL if it has none.
const unsigned char *cairn_catalogs(const char *language);

#endif
