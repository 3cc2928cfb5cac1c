#pragma clang diagnostic ignored "-Wc23-extensions"

#include "CConsoleAssets.h"

static const unsigned char ask_js[] = {
#embed "../../API/ConsoleAssets/Assets/ask.js"
};
static const unsigned char cairn_svg[] = {
#embed "../../API/ConsoleAssets/Assets/cairn.svg"
};
static const unsigned char console_css[] = {
#embed "../../API/ConsoleAssets/Assets/console.css"
};
static const unsigned char drafts_js[] = {
#embed "../../API/ConsoleAssets/Assets/drafts.js"
};
static const unsigned char ecg_js[] = {
#embed "../../API/ConsoleAssets/Assets/ecg.js"
};
static const unsigned char elements_js[] = {
#embed "../../API/ConsoleAssets/Assets/elements.js"
};
static const unsigned char forms_js[] = {
#embed "../../API/ConsoleAssets/Assets/forms.js"
};
static const unsigned char keys_js[] = {
#embed "../../API/ConsoleAssets/Assets/keys.js"
};
static const unsigned char localized_js[] = {
#embed "../../API/ConsoleAssets/Assets/localized.js"
};
static const unsigned char login_js[] = {
#embed "../../API/ConsoleAssets/Assets/login.js"
};
static const unsigned char panel_js[] = {
#embed "../../API/ConsoleAssets/Assets/panel.js"
};
static const unsigned char passkey_js[] = {
#embed "../../API/ConsoleAssets/Assets/passkey.js"
};
static const unsigned char patient_js[] = {
#embed "../../API/ConsoleAssets/Assets/patient.js"
};
static const unsigned char shell_js[] = {
#embed "../../API/ConsoleAssets/Assets/shell.js"
};
static const unsigned char sign_js[] = {
#embed "../../API/ConsoleAssets/Assets/sign.js"
};
static const unsigned char stamp_js[] = {
#embed "../../API/ConsoleAssets/Assets/stamp.js"
};
static const unsigned char tabs_js[] = {
#embed "../../API/ConsoleAssets/Assets/tabs.js"
};
static const unsigned char timeline_js[] = {
#embed "../../API/ConsoleAssets/Assets/timeline.js"
};
static const unsigned char verify_js[] = {
#embed "../../API/ConsoleAssets/Assets/verify.js"
};
static const unsigned char wire_js[] = {
#embed "../../API/ConsoleAssets/Assets/wire.js"
};

#define SCRIPT "text/javascript; charset=utf-8"
#define BYTES(array) array, sizeof array

static const cairn_asset assets[] = {
    {"ask.js", SCRIPT, BYTES(ask_js)},
    {"cairn.svg", "image/svg+xml", BYTES(cairn_svg)},
    {"console.css", "text/css; charset=utf-8", BYTES(console_css)},
    {"drafts.js", SCRIPT, BYTES(drafts_js)},
    {"ecg.js", SCRIPT, BYTES(ecg_js)},
    {"elements.js", SCRIPT, BYTES(elements_js)},
    {"forms.js", SCRIPT, BYTES(forms_js)},
    {"keys.js", SCRIPT, BYTES(keys_js)},
    {"localized.js", SCRIPT, BYTES(localized_js)},
    {"login.js", SCRIPT, BYTES(login_js)},
    {"panel.js", SCRIPT, BYTES(panel_js)},
    {"passkey.js", SCRIPT, BYTES(passkey_js)},
    {"patient.js", SCRIPT, BYTES(patient_js)},
    {"shell.js", SCRIPT, BYTES(shell_js)},
    {"sign.js", SCRIPT, BYTES(sign_js)},
    {"stamp.js", SCRIPT, BYTES(stamp_js)},
    {"tabs.js", SCRIPT, BYTES(tabs_js)},
    {"timeline.js", SCRIPT, BYTES(timeline_js)},
    {"verify.js", SCRIPT, BYTES(verify_js)},
    {"wire.js", SCRIPT, BYTES(wire_js)},
};

const cairn_asset *cairn_console_assets(long *count) {
    *count = sizeof assets / sizeof *assets;
    return assets;
}
