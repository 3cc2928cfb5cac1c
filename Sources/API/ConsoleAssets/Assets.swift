import HTTPTypes
import Hummingbird
import LedgerCore

/// The files that pages load, as they were built in.
package enum Asset {
    package struct File: Sendable {
        package let bytes: [UInt8]
        package let mediaType: String
        package let etag: String

        package init(_ bytes: [UInt8], _ mediaType: String) {
            self.bytes = bytes
            self.mediaType = mediaType
            etag = "\"\(Hex.encode(Digest.sha256(bytes).bytes.prefix(12)))\""
        }
    }

    package static let script = "text/javascript; charset=utf-8"

    package static let files: [String: File] = [
        "cairn.svg": File(PackageResources.cairn_svg, "image/svg+xml"),
        "console.css": File(PackageResources.console_css, "text/css; charset=utf-8"),
        "ask.js": File(PackageResources.ask_js, script),
        "browserkey.js": File(PackageResources.browserkey_js, script),
        "forms.js": File(PackageResources.forms_js, script),
        "localized.js": File(PackageResources.localized_js, script),
        "login.js": File(PackageResources.login_js, script),
        "keys.js": File(PackageResources.keys_js, script),
        "passkey.js": File(PackageResources.passkey_js, script),
        "stamp.js": File(PackageResources.stamp_js, script),
        "shell.js": File(PackageResources.shell_js, script),
        "patient.js": File(PackageResources.patient_js, script),
        "timeline.js": File(PackageResources.timeline_js, script),
        "panel.js": File(PackageResources.panel_js, script),
        "ecg.js": File(PackageResources.ecg_js, script),
        "verify.js": File(PackageResources.verify_js, script),
        "elements.js": File(PackageResources.elements_js, script),
        "wire.js": File(PackageResources.wire_js, script),
        "sign.js": File(PackageResources.sign_js, script),
    ]
}
