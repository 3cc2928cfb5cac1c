/* libxml2 2.9 to 2.14 (Debian: libxml2-dev): the SAX2 push parser. */
#include <libxml/SAX2.h>
#include <libxml/parser.h>
#include <libxml/xmlerror.h>
