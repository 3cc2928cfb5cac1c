// The files of Sources/API/ConsoleAssets/Assets, built into the program. The console serves each of
// them to anybody, at /assets/NAME.
#ifndef CAIRN_CONSOLE_ASSETS_H
#define CAIRN_CONSOLE_ASSETS_H

typedef struct {
    const char *_Nonnull name;
    const char *_Nonnull media_type;
    const unsigned char *_Nonnull bytes;
    long count;
} cairn_asset;

// All assets. Sets `count` to their number.
const cairn_asset *_Nonnull cairn_console_assets(long *_Nonnull count);

#endif
