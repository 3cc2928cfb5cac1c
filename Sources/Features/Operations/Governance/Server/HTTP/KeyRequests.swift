import CairnClient
package import ConsoleKit
import Contracts
import FHIR
import FeatureKit
import HTTPKit
import Hummingbird
import Identity
package import LedgerCore
import LedgerRuntime
import NodeSupport

/// The response to a key request: the code that the person tells their administrator.
struct KeyCode: Codable {
    let code: String
    /// Whether the key is on the ledger already, as the first administrator's first passkey is.
    let isRegistered: Bool
}

/// How a key that was made in a browser reaches an administrator. It counts only once it is on
/// the ledger.
extension PeopleHandler {
    func requestedKey(in entry: Roster.Entry) throws -> PublicKey? {
        guard let request = entry.request, request.untilMs > clock(), let key = request.key,
            try node.engine.state.keyState(key.id) == nil
        else { return nil }
        return key
    }

    /// The people whose keys wait for an administrator.
    func keyRequests() async throws -> [WorkItem] {
        var items: [WorkItem] = []
        for id in try roster.people() where try requestedKey(in: roster[id]) != nil {
            if let person = try node.people.person(id) {
                items.append(try await listed(person).item)
            }
        }
        return items
    }

    /// POST /key-requests
    func requestKey() async throws -> Response {
        try requireNoQuery()
        let person = try caller.person
        let (request, key) = try keyRequest(try await FormValues(call))
        let isRegistered = try await registerFirstPasskey(key)
        if !isRegistered { try roster.change(person) { $0.request = request } }
        return try .json(encoding: KeyCode(code: key.id.code, isRegistered: isRegistered))
    }

    /// The public key in a form; throws if it is not valid.
    package func keyRequest(_ values: FormValues) throws -> (Roster.KeyRequest, PublicKey) {
        let text = values["key"] ?? ""
        let isPasskey = text.hasPrefix("webauthn:")
        let request = Roster.KeyRequest(
            text: text, relyingParty: isPasskey ? values["relying-party"] : nil,
            origin: isPasskey ? values["origin"] : nil, untilMs: clock() + Roster.waitingMs)
        guard let key = request.key else {
            throw NodeError(
                .badRequest, "the key is not valid",
                hint: "send key=p256:BASE64URL, or key=webauthn:BASE64URL with relying-party and "
                    + "origin")
        }
        return (request, key)
    }

    func registerKey(_ listed: ListedPerson) async throws -> Response {
        guard let key = listed.requested else {
            throw NodeError(.conflict, "this person asks for no key", hint: "reload the page")
        }
        let person = listed.person
        let isImmediate =
            person.id == call.caller?.person
            || person.keys.isEmpty && !person.entry.hadKeys
                && person.entry.recovery(atMs: clock()) == nil
        let kind = key.relyingParty.map { "passkey for \($0.origins.joined())" } ?? "browser key"
        return try await sign(
            listed, "Register a key",
            "Register the \(kind) with the code \(key.id.code) for \(listed.name).",
            [.addKey(person: person.id, key: key)],
            detail: "Ask them for the code first: whoever has this key can act as them. "
                + (isImmediate
                    ? "It is valid at once."
                    : "It becomes valid after their recovery delay, three days by default."))
    }
}
