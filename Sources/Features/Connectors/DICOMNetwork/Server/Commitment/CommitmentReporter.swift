import CairnKit
import ImagingParser

/// Delivers reports of storage commitment on new associations. A restart forgets them, which is
/// safe: a scanner keeps its images until it has a report.
final class CommitmentReporter: Sendable {
    private let settings: DICOMSettings
    private let node: CairnNode
    private let jobs: RetryQueue<Identifier>
    private let owed = Mutex<[Identifier: Commitment]>([:])

    /// A mobile unit may be off the network for a shift.
    private static let lifetime = Duration.days(1)
    /// Bounds the memory of all reports that wait.
    static let referencesMax = 200_000

    init(_ settings: DICOMSettings, _ node: CairnNode) {
        self.settings = settings
        self.node = node
        jobs = RetryQueue(
            "dicom-commitment", node.services, pauses: .seconds(1)...Duration.seconds(60))
    }

    func add(_ commitment: Commitment) {
        let id = Identifier.random()
        owed.withLock { owed in
            guard commitment.requester.peer.sendTo != nil else {
                return Self.drop(commitment, "it has no sendTo")
            }
            guard owed.values.reduce(0, { $0 + $1.references.count }) < Self.referencesMax else {
                return Self.drop(commitment, "too many reports wait")
            }
            owed[id] = commitment
        }
        jobs.add(id)
    }

    func run() async {
        await jobs.run(startingWith: owed.withLock { Array($0.keys) }) { id in
            guard let commitment = owed.withLock({ $0[id] }) else { return }
            let sopClass = commitment.context.sopClass
            do {
                try await Association.calling(
                    commitment.requester.title, PresentationContext.proposals(classes: sopClass),
                    settings
                ) {
                    let (message, result) = try await commitment.report(
                        id: 1, on: $0.context(for: sopClass), node)
                    try await $0.ask(message, result)
                }
            } catch  where error is Refusal || commitment.accepted + Self.lifetime < .now {
                Self.drop(commitment, error.loggedReason)
            }
            owed.withLock { $0[id] = nil }
        }
    }

    private static func drop(_ commitment: Commitment, _ reason: String) {
        FailureLog.note(
            "reporting storage commitment",
            AssociationError("\(commitment.requester.title): \(reason)"))
    }
}
