// #embed takes no time to compile, whereas SwiftPM's embedInCode makes an array literal.
#pragma clang diagnostic ignored "-Wc23-extensions"

#include "catalogs.h"

#include <string.h>

static const unsigned char ar[] = {
#embed "po/console/ar.po" suffix(, '\n', )
#embed "po/accounts/ar.po" suffix(, '\n', )
#embed "po/patient/ar.po" suffix(, '\n', )
#embed "po/chart/ar.po" suffix(, '\n', )
    0};

static const unsigned char es[] = {
#embed "po/console/es.po" suffix(, '\n', )
#embed "po/accounts/es.po" suffix(, '\n', )
#embed "po/patient/es.po" suffix(, '\n', )
#embed "po/chart/es.po" suffix(, '\n', )
#embed "po/invitations/es.po" suffix(, '\n', )
#embed "po/clinical/es.po" suffix(, '\n', )
    0};

static const unsigned char hi[] = {
#embed "po/console/hi.po" suffix(, '\n', )
#embed "po/accounts/hi.po" suffix(, '\n', )
#embed "po/patient/hi.po" suffix(, '\n', )
#embed "po/chart/hi.po" suffix(, '\n', )
    0};

const unsigned char *cairn_catalogs(const char *language) {
    if (strcmp(language, "ar") == 0) return ar;
    if (strcmp(language, "es") == 0) return es;
    if (strcmp(language, "hi") == 0) return hi;
    return NULL;
}
