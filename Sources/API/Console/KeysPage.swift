import ConsoleKit
import Contracts
import FHIR
import FeatureKit
import HTTPKit
import Hummingbird
import Identity
import LedgerCore
import LedgerRuntime
import SignIn

/// GET /keys: with what somebody stamps, and who helps when it is lost.
extension Handlers {
    func ownKeys(_ call: Call) async throws -> Response {
        try requireNoQuery(call)
        let person = try ledgerPerson(call)
        let stamping = try Stamping(person, node)
        // Keys are removed here also where the list of applications cannot be read.
        let applications = (try? lastingApplications(of: person.id)) ?? []
        let nowMs = clock()
        let page = await page(call, title: "Your keys", kind: "keys")
        return Answer.page(
            page.html { html in
                html.element("h1", "Your keys")
                html.element(
                    "p", [("class", "lead")],
                    "With a key you say what nobody else can say for you, such as who may see your "
                        + "records. Have two, on two devices.")
                html.element("table", [("id", "own-keys")]) { html in
                    html.element("tbody") { html in
                        for key in person.keys {
                            KeysPage.write(
                                key, isDoubted: node.passkeys.isDoubted(key.id), nowMs: nowMs,
                                to: &html)
                        }
                    }
                }
                html.element("p", KeysPage.sentence(person.entry, nowMs: nowMs))
                html.element("p") { html in
                    html.element(
                        "button", [("type", "button"), ("class", "first"), ("id", "make")],
                        "Make a passkey")
                }
                html.element("p", [("role", "status"), ("id", "state")], "")
                KeysPage.writeBrowserKey(&html)
                KeysPage.write(applications, to: &html)
                stamping.write(&html)
                html.element("script", [("type", "module"), ("src", "/assets/keys.js")], "")
            })
    }
}

/// The parts of the page.
enum KeysPage {
    static func write(
        _ key: PeopleDirectory.Person.Key, isDoubted: Bool, nowMs: UInt64, to html: inout HTML
    ) {
        html.element("tr") { html in
            html.element("th", [("scope", "row")]) { html in
                html.element("span", place(of: key.scheme))
                html.element("code", [("class", "hash")], "\(key.id)")
                if let did = key.did { html.element("code", [("class", "hash")], did) }
            }
            html.element("td") { html in
                html.text(
                    key.fromMs > nowMs
                        ? "Good from \(FHIRTime.minute(Int64(clamping: key.fromMs)))" : "In use")
                if isDoubted { html.text("; may have been copied") }
            }
            html.element("td") { html in
                html.element(
                    "button",
                    [("type", "button"), ("class", "plain"), ("data-revoke", "\(key.id)")],
                    "Remove")
            }
        }
    }

    /// What goes on while somebody is away, where there is anything.
    static func write(_ applications: [Handlers.LastingApplication], to html: inout HTML) {
        guard !applications.isEmpty else { return }
        html.element("h2", "Applications that go on while you are away")
        html.element("table", [("id", "applications")]) { html in
            html.element("tbody") { html in
                for (name, lasting) in applications {
                    let used = FHIRTime.minute(Int64(clamping: lasting.usedMs))
                    html.element("tr") { html in
                        html.element("th", [("scope", "row")], name)
                        html.element("td", "Used last on \(used)")
                        html.element("td") { html in
                            html.element(
                                "button",
                                [
                                    ("type", "button"), ("class", "plain"),
                                    ("data-end", "\(lasting.name)"),
                                ], "End")
                        }
                    }
                }
            }
        }
    }

    /// Where a key of a scheme is, as far as the ledger tells.
    private static func place(of scheme: StampScheme) -> String {
        switch scheme {
        case .webauthn: "Passkey"
        case .p256: "In a wallet file or a browser"
        case .ed25519, .mldsa65: "In a wallet file"
        }
    }

    /// For devices without passkeys, and what somebody should know before they take it.
    static func writeBrowserKey(_ html: inout HTML) {
        html.element("details") { html in
            html.element("summary", "No passkey on this device?")
            html.element(
                "p",
                "This browser can keep a key, which no page and no program reads out of it. But it "
                    + "does not ask who you are: whoever uses this browser can stamp in your name, "
                    + "also after you have logged out, and so can its add-ons. It is gone when the "
                    + "browser's data are cleared. Keep none where others use the browser, too.")
            html.element("p") { html in
                html.element(
                    "button", [("type", "button"), ("class", "plain"), ("id", "keep")],
                    "Keep a key in this browser")
            }
        }
    }

    /// What happens when all of them are lost.
    static func sentence(_ person: WirePersonState, nowMs: UInt64) -> String {
        let next = FHIRTime.minute(Int64(clamping: person.nextRecoveryMs))
        let changes =
            person.nextRecoveryMs > nowMs ? " From \(next) on it is as you said last." : ""
        guard let recovery = person.recovery(atMs: nowMs) else {
            let others = " Or name people who can give you one: cairn person plan-recovery."
            return "If you lose them all, an administrator registers a new one, which waits three "
                + "days.\(changes.isEmpty ? others : changes)"
        }
        let count = recovery.trustees.count + recovery.members.count
        return "If you lose them all, \(recovery.threshold) of the \(count) whom you named give "
            + "you a new one.\(changes)"
    }
}
