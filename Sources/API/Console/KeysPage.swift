import ConsoleKit
import Contracts
import FHIR
import FeatureKit
import HTTPKit
import Hummingbird
import Identity
import LedgerCore
import LedgerRuntime
import Localization
import NodeSupport
import SignIn

/// GET /keys: a person's signing keys and recovery plan.
extension ConsoleHandler {
    func ownKeys() async throws -> Response {
        try requireNoQuery()
        let person = try handlers.ledgerPerson(call)
        let stamping = try Stamping(person, node)
        // Keys must be removable even if the list of applications cannot be read.
        let applications =
            FailureLog.attempt("listing applications") {
                try handlers.lastingApplications(of: person.id)
            }
            ?? []
        let nowMs = clock()
        let page = await page(title: localized("Your keys"), kind: "keys")
        return Response.page(
            page.html { html in
                html.element("h1", localized("Your keys"))
                html.element(
                    "p", [("class", "lead")],
                    localized(
                        """
                        You use a key to sign decisions that only you can make, such as who may \
                        see your records. Keep two keys, on different devices.
                        """))
                html.element("table", [("id", "own-keys")]) { html in
                    html.element("tbody") { html in
                        for key in person.keys {
                            KeysPage.write(
                                key, isDoubted: node.passkeys.isDoubted(key.id),
                                isCurrent: key.id == call.caller?.key, nowMs: nowMs,
                                to: &html)
                        }
                    }
                }
                html.element("p", KeysPage.sentence(person.entry, nowMs: nowMs))
                html.element("p") { html in
                    html.element(
                        "button", [("type", "button"), ("class", "first"), ("id", "make")],
                        localized("Create a passkey"))
                }
                html.element("p", [("role", "status"), ("id", "state")], "")
                html.element("p") { $0.link(localized("Report a stolen key"), "/stolen-keys") }
                KeysPage.write(applications, to: &html)
                stamping.write(&html)
                html.script("keys.js")
            })
    }
}

/// The parts of the page.
enum KeysPage {
    static func write(
        _ key: PeopleDirectory.Person.Key, isDoubted: Bool, isCurrent: Bool, nowMs: UInt64,
        to html: inout HTML
    ) {
        html.element("tr") { html in
            html.element("th", [("scope", "row")]) { html in
                html.element("span", place(of: key.scheme))
                // These tell a lost key from its replacement.
                if isCurrent { html.element("div", localized("You logged in with this key.")) }
                if key.fromMs > 0, key.fromMs <= nowMs {
                    let day = Local.day(Int64(clamping: key.fromMs))
                    html.element("div", localized("Added by others, valid since \(day)."))
                }
                html.element("code", [("class", "hash")], "\(key.id)")
                if let did = key.did { html.element("code", [("class", "hash")], did) }
            }
            html.element("td") { html in
                html.text(
                    key.fromMs > nowMs
                        ? localized("Valid from \(Local.minute(Int64(clamping: key.fromMs)))")
                        : localized("In use"))
                if isDoubted { html.text("; " + localized("may have been copied")) }
            }
            html.element("td") { html in
                html.element(
                    "button",
                    [("type", "button"), ("class", "plain"), ("data-revoke", "\(key.id)")],
                    localized("Remove"))
            }
        }
    }

    /// The applications with offline access, if there are any.
    static func write(_ applications: [Handlers.LastingApplication], to html: inout HTML) {
        guard !applications.isEmpty else { return }
        html.element("h2", localized("Applications with access while you are logged out"))
        html.element("table", [("id", "applications")]) { html in
            html.element("tbody") { html in
                for (name, lasting) in applications {
                    let used = Local.minute(Int64(clamping: lasting.usedMs))
                    html.element("tr") { html in
                        html.element("th", [("scope", "row")], name)
                        html.element("td", localized("Last used on \(used)"))
                        html.element("td") { html in
                            html.element(
                                "button",
                                [
                                    ("type", "button"), ("class", "plain"),
                                    ("data-end", "\(lasting.name)"),
                                ], localized("End access"))
                        }
                    }
                }
            }
        }
    }

    /// Where a key of a scheme is, as far as the ledger tells.
    private static func place(of scheme: StampScheme) -> String {
        switch scheme {
        case .webauthn: localized("Passkey")
        case .ed25519, .p256, .mldsa65: localized("In a wallet file")
        }
    }

    /// Describes how the person recovers from losing all keys.
    static func sentence(_ person: WirePersonState, nowMs: UInt64) -> String {
        let next = Local.minute(Int64(clamping: person.nextRecoveryMs))
        let changes =
            person.nextRecoveryMs > nowMs
            ? " " + localized("Your latest recovery plan takes effect on \(next).") : ""
        guard let recovery = person.recovery(atMs: nowMs) else {
            return localized("If you lose all your keys, ask the staff to restore your access.")
                + changes
        }
        let count = recovery.trustees.count + recovery.members.count
        return localized(
            """
            If you lose all your keys, \(recovery.threshold) of your \(count) trustees can give \
            you a new one.
            """) + changes
    }
}
