import CairnKit
import FoundationEssentials

/// The receipt for a follow-up, on its way to a member that wants the certificate. It names random
/// ids, fragments and times.
struct FollowUpReceipt: Codable {
    /// The call's question is the erasure's id.
    static let callName = "erasure-receipt"

    private let bytes: Data

    /// This member's own.
    init(of erasure: String, at eraser: Eraser) throws {
        guard let id = Digest(hex: erasure),
            try eraser.reader.state.erasure(id)?.isFollowUp == true,
            let signed = try eraser.receipts.read(id)
        else { throw NodeError(.notFound, "the member has no receipt for this erasure") }
        bytes = Wire.encode(signed).field
    }

    /// Fetches another member's, and checks it against the ledger.
    static func fetch(_ id: Digest, of holder: WireErasureHolder, at eraser: Eraser) async throws
        -> WireSignedReceipt
    {
        let member = try Identifier(field: holder.member, of: "holder")
        let answer: FollowUpReceipt = try await eraser.services[MemberCalls.self]
            .ask(member, callName, "\(id)")
        let signed = try Wire.decode(
            WireSignedReceipt.self, from: [UInt8](answer.bytes), what: "receipt",
            limitBytes: CertificateFile.bytesMax)
        let state = eraser.reader.state
        guard signed.digest == Digest(holder.receipt),
            let node = try Identifier(holder.node).flatMap({ try state.node($0) }),
            try state.keys(node.everyStampKey).contains(where: { try signed.read(key: $0) != nil })
        else {
            throw NodeError(
                .unavailable, "member \(member) sent another receipt than the ledger names",
                hint: "ask that member for the certificate")
        }
        return signed
    }
}
