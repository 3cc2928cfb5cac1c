/* libqrencode (Debian: libqrencode-dev): QR codes, ISO/IEC 18004. */
#include <qrencode.h>
