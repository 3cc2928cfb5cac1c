package import FeatureKit
import NodeSupport
import RecordStore

/// IHE MHD and XDS.b over the node's DocumentReference, List and Binary resources.
package enum DocumentExchangeFeature: NodeFeature {
    package static func open(_ context: NodeContext) {
        context.services.add(SubmissionLocks())
    }
}

/// Submissions that share a unique id are stored one after the other.
final class SubmissionLocks: Sendable {
    let turns = KeyedMutex()
}

/// Bounds on one request. Its XML is also bound by `XMLLimits`.
enum ExchangeLimits {
    /// Documents of one submission or retrieval. Each is looked up by a search.
    static let documentsMax = 200
    /// Entries of one bundle, or objects of one submission: documents and what describes them.
    static let entriesMax = 1_000
    /// Bytes of the documents of one submission. They are held in memory, and written in base64.
    static let submissionBytesMax = 20 << 20
    /// Bytes of the texts and attribute values of one SOAP request, apart from its documents.
    static let metadataBytesMax = 4 << 20
    /// Bytes of the documents of one retrieval, which are held in memory.
    static let retrievalBytesMax = 64 << 20
    /// Objects that one stored query opens.
    static let objectsMax = 5_000
    /// Values of one query parameter.
    static let valuesMax = 200
}
