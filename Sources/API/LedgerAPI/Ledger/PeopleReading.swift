import Contracts
import FHIR
import FeatureKit
import HTTPKit
import Hummingbird
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport

/// People with their roles and keys, as the ledger has them.
extension Handlers {
    func people(_ call: Call) throws -> Response {
        try requireNoQuery(call)
        var writer = JSONWriter(capacityBytes: 4_096)
        writer.beginObject()
        writer.key("people")
        writer.beginArray()
        let names = try memberNames()
        for person in try node.people.all() { write(person, names, to: &writer) }
        writer.endArray()
        writer.endObject()
        return Response.json(writer.bytes, isFHIR: false)
    }

    func oneself(_ call: Call) throws -> Response {
        try requireNoQuery(call)
        let caller = try call.requireCaller()
        return try one(caller.person, try node.engine.state.accessPolicy(of: caller.member))
    }

    func person(_ call: Call) throws -> Response {
        try requireNoQuery(call)
        guard let id = Identifier(hex: call.argument(0)) else {
            throw NodeError(
                .badRequest, "invalid person id", hint: "expected 32 lowercase hex digits")
        }
        return try one(id)
    }

    /// - Parameter policy: their member's staff access policy, if it is to be included.
    private func one(_ id: Identifier, _ policy: WireAccessPolicy? = nil) throws -> Response {
        guard let person = try node.people.person(id) else {
            throw NodeError(.notFound, "person not found on the ledger")
        }
        var writer = JSONWriter(capacityBytes: 1_024)
        write(person, try memberNames(), policy, to: &writer)
        return Response.json(writer.bytes, isFHIR: false)
    }

    private func memberNames() throws -> [Identifier: String] {
        Dictionary(try node.peers.members().map { ($0.id, $0.name) }) { first, _ in first }
    }

    /// - Parameter names: of members, by their ids.
    private func write(
        _ person: PeopleDirectory.Person, _ names: [Identifier: String],
        _ policy: WireAccessPolicy? = nil, to writer: inout JSONWriter
    ) {
        writer.beginObject()
        writer.member("id", "\(person.id)")
        writer.member("member", "\(person.member)")
        if let policy { writer.member("memberPolicy", Hex.encode(Wire.encode(policy))) }
        writer.key("roles")
        writer.beginArray()
        for role in person.roles { writer.string(role) }
        writer.endArray()
        writer.key("attributes")
        writer.beginArray()
        for vouched in person.vouched {
            writer.beginObject()
            writer.member("attribute", vouched.text)
            writer.member("member", "\(vouched.member)")
            writer.member("memberName", names[vouched.member] ?? "")
            writer.endObject()
        }
        writer.endArray()
        writer.key("keys")
        writer.beginArray()
        for key in person.keys {
            writer.beginObject()
            writer.member("id", "\(key.id)")
            writer.member("scheme", Wording.scheme(key.scheme))
            if let did = key.did { writer.member("did", did) }
            writer.key("revoked")
            writer.boolean(key.revoked)
            if key.fromMs > 0 {
                writer.key("goodFromMs")
                writer.integer(Int(clamping: key.fromMs))
            }
            writer.endObject()
        }
        writer.endArray()
        let (entry, nowMs) = (person.entry, clock())
        if let recovery = entry.recovery(atMs: nowMs) { write(recovery, "recovery", to: &writer) }
        if entry.nextRecoveryMs > nowMs {
            write(entry.nextRecovery, "nextRecovery", to: &writer)
            writer.key("nextRecoveryMs")
            writer.integer(Int(clamping: entry.nextRecoveryMs))
        }
        writer.endObject()
    }

    /// Writes a recovery plan: who may give the person a new key if they lose theirs.
    private func write(
        _ recovery: WirePlanRecovery, _ key: String, to writer: inout JSONWriter
    ) {
        writer.key(key)
        writer.beginObject()
        writer.key("trustees")
        writer.beginArray()
        for trustee in recovery.trustees { writer.string(Hex.encode([UInt8](trustee))) }
        writer.endArray()
        writer.key("members")
        writer.beginArray()
        for member in recovery.members { writer.string(Hex.encode([UInt8](member))) }
        writer.endArray()
        writer.key("needed")
        writer.integer(Int(recovery.threshold))
        writer.key("delayMs")
        writer.integer(Int(clamping: recovery.delayMs))
        writer.endObject()
    }
}
