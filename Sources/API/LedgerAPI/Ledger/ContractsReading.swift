import Contracts
import FHIR
import FeatureKit
import HTTPKit
import Hummingbird
import LedgerCore
import LedgerRuntime
import StandardContracts

/// The channel's contract versions, any pending activation, and the attribute authorities.
extension Handlers {
    func contracts(_ call: Call) throws -> Response {
        try requireChannel(call)
        try requireNoQuery(call)
        let table = try node.engine.state.contracts()
        var writer = JSONWriter(capacityBytes: 1_024)
        writer.beginObject()
        writer.key("height")
        writer.integer(Int(clamping: try node.head().header.height))
        writer.key("members")
        let members = try node.peers.members().filter { $0.until == nil }
        writer.integer(members.count)
        writer.key("roll")
        writer.beginArray()
        for member in members {
            writer.beginObject()
            writer.member("id", "\(member.id)")
            writer.member("name", member.name)
            writer.endObject()
        }
        writer.endArray()
        writer.key("contracts")
        writer.beginArray()
        for row in table.contracts {
            writer.beginObject()
            writer.member("name", row.name)
            writer.key("oldest")
            writer.integer(Int(row.oldest))
            writer.key("newest")
            writer.integer(Int(row.newest))
            writer.key("paused")
            writer.boolean(row.paused)
            writer.endObject()
        }
        writer.endArray()
        if table.hasPending { write(table.pending, to: &writer) }
        // The versions that this release supports; activating a later one halts the node.
        writer.key("program")
        writer.beginArray()
        for version in ContractRegistry.standard.versions {
            writer.beginObject()
            writer.member("name", version.contract)
            writer.key("newest")
            writer.integer(Int(version.version))
            writer.endObject()
        }
        writer.endArray()
        writer.key("authorities")
        writer.beginArray()
        for name in try node.engine.state.authorities().names {
            writer.beginObject()
            writer.member("attribute", name.attribute)
            writer.key("members")
            writer.beginArray()
            for member in name.members { writer.string(Hex.encode([UInt8](member))) }
            writer.endArray()
            writer.endObject()
        }
        writer.endArray()
        writer.endObject()
        return Response.json(writer.bytes, isFHIR: false)
    }

    private func write(_ pending: WireActivate, to writer: inout JSONWriter) {
        writer.key("pending")
        writer.beginObject()
        writer.key("height")
        writer.integer(Int(clamping: pending.height))
        writer.member("release", pending.release)
        writer.key("versions")
        writer.beginArray()
        for version in pending.versions {
            writer.beginObject()
            writer.member("name", version.contract)
            writer.key("newest")
            writer.integer(Int(version.version))
            writer.key("oldest")
            writer.integer(Int(version.oldest))
            writer.endObject()
        }
        writer.endArray()
        writer.endObject()
    }
}
