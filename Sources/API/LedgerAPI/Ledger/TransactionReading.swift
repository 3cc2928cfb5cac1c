import FHIR
import FeatureKit
import HTTPKit
import HTTPTypes
import Hummingbird
import Identity
import LedgerCore
package import LedgerRuntime
import NodeSupport

/// One accepted transaction: its exact bytes, or what they say.
extension LedgerHandler {
    func transaction() throws -> Response {
        try requireNoQuery()
        guard let id = Digest(hex: call.argument(1)) else {
            throw NodeError(
                .badRequest, "invalid transaction id", hint: "expected 64 lowercase hex digits")
        }
        guard let found = try ledger.reader.accepted(ledger.reader.state.requireNotPending(id))
        else {
            throw NodeError(.notFound, "the channel has no accepted transaction with this id")
        }
        let accept = call.header(.accept).map(MediaRange.list) ?? []
        if accept.contains(where: { $0.type == Response.protobuf }) {
            return Response.bytes(found.transaction.bytes, mediaType: Response.protobuf)
        }
        var report = try TransactionReport(found, ledger.reader)
        let signed = ledger.reader.state.signed(found.transaction)
        let caller = try caller
        if signed.id != found.transaction.id, caller.holds(.auditor),
            caller.member == node.identity.member
        {
            report.signer = signed.intent.author
            report.signed = Hex.encode(signed.bytes)
        }
        return try .json(encoding: report)
    }
}

/// What an accepted transaction says.
package struct TransactionReport: Codable, APIDescribed {
    package static let schemaName: String? = "Transaction"
    let id: Digest
    let height, leaf, timeMs: UInt64
    let index: Int
    let contract: String
    let author, node: Identifier
    let stamps: [Signature]
    let holder: String?
    let writes: [Write]
    /// When the node claims to have accepted a deferred write.
    let claimedMs: UInt64?
    /// The patient or guardian in whose place the node signed, for her member's auditors.
    var signer: Identifier?
    /// The transaction that she signed, in hex.
    var signed: String?

    struct Signature: Codable {
        let scheme, purpose: String
        let key: Digest
        let receiver: Digest?
    }
    struct Write: Codable {
        let record: Identifier
        let previous: Int
        let commitment: Digest
    }

    package init(_ found: AcceptedTransaction, _ reader: LedgerReader) throws {
        let transaction = found.transaction
        let intent = found.transaction.intent
        id = transaction.id
        contract = intent.contract
        author = intent.author
        height = found.header.height
        timeMs = found.header.timeMs
        index = found.index
        leaf = found.leaf
        node = found.node
        claimedMs = transaction.deferral?.claimedMs
        stamps = transaction.stamps.map {
            Signature(
                scheme: APIEnumNames.scheme($0.scheme), purpose: APIEnumNames.purpose($0.purpose),
                key: $0.key, receiver: $0.receiver)
        }
        let chain = intent.contractVersion > 1 ? try? HandOverChain(transaction.stamps) : nil
        holder = try (chain?.holder).flatMap { try reader.state.keyState($0) }.map {
            Hex.encode($0.person)
        }
        let isWrite = intent.contract == ContractNames.records
        writes = (isWrite ? try RecordsCommand.writes(intent.command) : []).map {
            Write(record: $0.record, previous: Int($0.previous), commitment: $0.commitment.value)
        }
    }
}
