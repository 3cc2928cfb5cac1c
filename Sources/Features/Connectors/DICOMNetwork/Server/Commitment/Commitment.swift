import CairnKit
import Imaging
import ImagingParser

/// An accepted request for storage commitment (PS3.4 annex J).
struct Commitment: Sendable {
    let requester: Association.Requester
    let context: PresentationContext
    let references: [TextDataSet]
    let accepted = ContinuousClock.now
    private let transaction: String

    private static let instance = "1.2.840.10008.1.20.1.1"
    private static let transactionTag: DICOMTag = 0x0008_1195

    init(_ request: Message, _ attributes: TextDataSet, from requester: Association.Requester)
        throws
    {
        guard request[.actionType] == 1 else {
            throw Refusal(.noSuchAction, "ActionTypeID must be 1")
        }
        guard request.command[.requestedInstance] == Self.instance else {
            throw Refusal(.noSuchInstance, "RequestedSOPInstanceUID must be \(Self.instance)")
        }
        let uids = attributes[items: .referencedInstances].map {
            [$0[.referencedClass] ?? "", $0[.referencedInstance] ?? ""]
        }
        transaction = attributes[Self.transactionTag] ?? ""
        guard !uids.isEmpty,
            (uids.joined() + [transaction]).allSatisfy({ DICOMFile.isUID($0.utf8) })
        else {
            throw Refusal(
                .invalidArgument, "TransactionUID and ReferencedSOPSequence need valid UIDs")
        }
        references = uids.map {
            TextDataSet([(.referencedClass, .ui, $0[0]), (.referencedInstance, .ui, $0[1])])
        }
        self.requester = requester
        context = request.context
    }

    /// The N-EVENT-REPORT, by what is stored now.
    func report(id: Int, on context: PresentationContext, _ node: CairnNode) async throws -> (
        Message, TextDataSet
    ) {
        let failures = try await node.reader(
            for: requester.peer, requester.fingerprint, at: requester.workstation
        )
        .settling { reader in
            let start = ContinuousClock.now
            let failures = try await ImageArchive(reader).verify(references)
            await reader.waitForStep(since: start)
            return failures
        }
        var committed = [TextDataSet]()
        var failed = [TextDataSet]()
        for (var reference, failure) in zip(references, failures) {
            if let failure { reference.set(0x0008_1197, .us, "\(failure.rawValue)") }
            if failure == nil { committed.append(reference) } else { failed.append(reference) }
        }
        var result = TextDataSet([(Self.transactionTag, .ui, transaction)])
        result[items: .referencedInstances] = committed
        result[items: 0x0008_1198] = failed
        var message = Message(.eventReport, id: id, instance: Self.instance, on: context)
        message[.eventType] = failed.isEmpty ? 1 : 2
        return (message, result)
    }
}
