import OfflineWrites
import Contracts
import FeatureKit
package import HTTPKit
package import Hummingbird
import LedgerCore
import Localization
import RecordStore

/// Ledger commands that the server has prepared, for the caller to sign in the browser.
///
/// A handler validates a form and answers with `signaturePage`. Nothing changes
/// until the person has read the sentence and signed with a passkey.
package struct SignatureRequest: Sendable {
    /// One transaction.
    package struct Command: Sendable {
        let contract: String
        let version: UInt32
        let bytes: [UInt8]

        package init(_ contract: String, version: UInt32 = 1, _ bytes: [UInt8]) {
            self.contract = contract
            self.version = version
            self.bytes = bytes
        }
    }

    /// A form that is posted once the ledger has accepted every command, for what does not belong
    /// on the ledger. Its handler gets the last transaction's id in the field `transaction`, must
    /// check the ledger itself, and answers 204 or with an error.
    package struct FollowUp: Sendable {
        let path: String
        let fields: [(name: String, value: String)]

        package init(_ path: String, fields: [(name: String, value: String)] = []) {
            self.path = path
            self.fields = fields
        }
    }

    let title: String
    let sentence: String
    let detail: String?
    let commands: [Command]
    let followUp: FollowUp?
    let next: String
    let back: String

    /// - Parameters:
    ///   - sentence: exactly what the commands do.
    ///   - detail: consequences to know before signing.
    ///   - commands: signed and submitted in order; the first refusal stops the rest.
    ///   - next: the path to open afterwards.
    ///   - back: where localized("Cancel") leads; by default to `next`.
    package init(
        title: String, sentence: String, detail: String? = nil, commands: [Command],
        followUp: FollowUp? = nil, next: String, back: String? = nil
    ) {
        self.title = title
        self.sentence = sentence
        self.detail = detail
        self.commands = commands
        self.followUp = followUp
        self.next = next
        self.back = back ?? next
    }

    fileprivate func write(to html: inout HTML) {
        html.element("h1", title)
        html.element("p", [("class", "lead"), ("id", "sentence")]) {
            $0.element("strong", sentence)
        }
        if let detail { html.element("p", [("class", "quiet")], detail) }
        let encoded = commands.map { "\($0.contract):\($0.version):\(Hex.encode($0.bytes))" }
        html.element(
            "form",
            [
                ("id", "signature"), ("data-commands", encoded.joined(separator: " ")),
                ("data-follow-up", followUp?.path ?? ""), ("data-next", next),
                ("class", "buttons"),
            ]
        ) { html in
            for (name, value) in followUp?.fields ?? [] {
                html.void("input", [("type", "hidden"), ("name", name), ("value", value)])
            }
            html.raw(#"<button type="button" class="first" id="sign" disabled>"#)
            html.text(localized("Sign and save"))
            html.raw("</button> ")
            html.element("a", [("href", back)], localized("Cancel"))
        }
        html.element("p", [("role", "status"), ("id", "state")], "")
        html.element("p", [("id", "no-key"), ("hidden", "")]) { html in
            html.localizedText(
                """
                You have no signing key for this browser yet. Create one under \
                <a>Your keys</a>, then come back to sign.
                """, links: "/keys")
        }
        html.element("noscript") { $0.element("p", localized("Signing needs JavaScript.")) }
    }
}

extension RouteHandler {
    /// The page that shows what is about to be signed, and signs and submits it.
    package func signaturePage(_ request: SignatureRequest) async throws -> Response {
        let worksOffline = try request.commands.allSatisfy {
            try Revocation(contract: $0.contract, command: $0.bytes).map(node.outbox.mayDefer(_:))
                == true
        }
        if !worksOffline || request.followUp != nil { try records.requireOnline() }
        let stamping = try Stamping(try handlers.ledgerPerson(call), node)
        let page = await page(title: request.title, kind: "signature")
        return Response.page(
            page.html { html in
                html.element("section", [("class", "notice")]) { request.write(to: &$0) }
                stamping.write(&html)
                html.script("sign.js")
            })
    }
}
