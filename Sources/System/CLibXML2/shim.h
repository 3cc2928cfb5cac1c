/* libxml2 2.9 to 2.14 (Debian: libxml2-dev): the SAX2 push parser. */
#include <libxml/xmlversion.h>

/* The system's ICU headers clash with Foundation's copy in a debug build. libxml2 includes them only
   for the fields of its converters, which Cairn does not use. */
#undef LIBXML_ICU_ENABLED

#include <libxml/SAX2.h>
#include <libxml/parser.h>
#include <libxml/xmlerror.h>
