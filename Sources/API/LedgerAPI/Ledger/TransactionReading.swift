import FHIR
import FeatureKit
package import HTTPKit
import HTTPTypes
import Hummingbird
import LedgerCore
package import LedgerRuntime
import NodeSupport

/// One accepted transaction: its exact bytes, or what they say.
extension Handlers {
    func transaction(_ call: Call) throws -> Response {
        try requireChannel(call)
        try requireNoQuery(call)
        guard let id = Digest(hex: call.argument(1)) else {
            throw NodeError(
                .badRequest, "invalid transaction id", hint: "expected 64 lowercase hex digits")
        }
        guard let found = try node.reader.accepted(id) else {
            throw NodeError(.notFound, "the channel has no accepted transaction with this id")
        }
        let accept = call.header(.accept).map(MediaRange.list) ?? []
        if accept.contains(where: { $0.type == Response.protobuf }) {
            return Response.bytes(found.transaction.bytes, mediaType: Response.protobuf)
        }
        return Response.json(try transactionJSON(found), isFHIR: false)
    }

    /// What an accepted transaction says.
    package func transactionJSON(_ found: AcceptedTransaction) throws -> [UInt8] {
        let transaction = found.transaction
        var writer = JSONWriter(capacityBytes: 2_048)
        writer.beginObject()
        writer.member("id", "\(transaction.id)")
        writer.key("height")
        writer.integer(Int(clamping: found.header.height))
        writer.key("index")
        writer.integer(found.index)
        writer.key("leaf")
        writer.integer(Int(clamping: found.leaf))
        writer.key("timeMs")
        writer.integer(Int(clamping: found.header.timeMs))
        writer.member("contract", transaction.intent.contract)
        writer.member("author", "\(transaction.intent.author)")
        writer.key("stamps")
        writer.beginArray()
        for stamp in transaction.stamps {
            writer.beginObject()
            writer.member("scheme", Wording.scheme(stamp.scheme))
            writer.member("purpose", Wording.purpose(stamp.purpose))
            writer.member("key", "\(stamp.key)")
            if let receiver = stamp.receiver { writer.member("receiver", "\(receiver)") }
            writer.endObject()
        }
        writer.endArray()
        if transaction.intent.contractVersion > 1,
            let key = (try? HandOverChain(transaction.stamps))?.holder,
            let entry = try node.reader.state.keyState(key)
        {
            writer.member("holder", Hex.encode(entry.person))
        }
        writer.member("node", "\(found.node)")
        try writeWrites(of: transaction, to: &writer)
        writer.endObject()
        return writer.bytes
    }

    private func writeWrites(
        of transaction: UnverifiedTransaction, to writer: inout JSONWriter
    ) throws {
        writer.key("writes")
        writer.beginArray()
        if transaction.intent.contract == LedgerContract.records {
            for write in try RecordsCommand.writes(transaction.intent.command) {
                writer.beginObject()
                writer.member("record", "\(write.record)")
                writer.key("previous")
                writer.integer(Int(write.previous))
                writer.member("commitment", "\(write.commitment.value)")
                writer.endObject()
            }
        }
        writer.endArray()
    }
}
