package import Contracts
package import FHIR
import Identity
package import LedgerCore
import NodeSupport

/// The node's metadata for one version, encrypted with its content.
package struct Sidecar: Equatable, Sendable {
    package var record: Identifier
    package var version: UInt32
    package var type: String
    package var fhirID: String
    package var lastUpdatedMs: Int64
    package var form: Form
    package var mediaType: String = ""
    package var edits: [Edit] = []
    package var author: Identifier
    package var patient: Identifier?
    package var claims: [HeldReservation] = []
    package var contentBytes: UInt64 = 0
    /// The source, if this is a copy of another member's record.
    package var origin: Origin?
    /// Classes of sensitive data that it belongs to.
    package var sensitivity = Choice<Sensitivity>.none
    /// The version in which an officer last relabelled the record; 0 for none.
    package var judgedIn: UInt32 = 0
    /// `Type/id` of source records that did not exist when it was written.
    package var awaited: [String] = []
    /// Who wrote the versions before it.
    package var earlierAuthors: [Identifier] = []

    /// The source of a copy.
    package struct Origin: Hashable, Sendable {
        package let custodian: Identifier
        /// The share under which it may be read here.
        package let share: Digest
        /// The custodian's transaction that wrote it.
        package let transaction: Digest
        /// For an order, who receives its results, if stated.
        package var requester: Identifier?
        /// `AccessQuestion.contexts`, as the source knew them.
        package var contexts: [Identifier] = []

        package init(
            custodian: Identifier, share: Digest, transaction: Digest, requester: Identifier? = nil,
            contexts: [Identifier] = []
        ) {
            self.custodian = custodian
            self.share = share
            self.transaction = transaction
            self.requester = requester
            self.contexts = contexts
        }

    }

    /// What the content is. The raw values are the wire's.
    package enum Form: Int, Sendable {
        case fhirJSON = 1, raw, tombstone
        /// A file that its author encrypted end to end.
        case sealed

        /// The form of a file with this media type.
        init(mediaType: String) {
            self = Envelope.isMediaType(mediaType) ? .sealed : .raw
        }

        /// Whether it is served as it came, and in pieces.
        package var isFile: Bool { self == .raw || self == .sealed }
    }

    /// A conditional create's reservation, with the criteria that the record must keep matching.
    package struct HeldReservation: Hashable, Sendable {
        package let id: Digest
        package let criteria: String
    }

    /// Whether it is a copy of which its custodian says so.
    package func has(_ trait: CopyTrait) -> Bool { form == .fhirJSON && trait.isAmong(mediaType) }

    /// Largest sidecar: edits for thousands of references in one resource.
    package static let bytesMax = 8 * 1024 * 1024

    package init(
        record: Identifier, version: UInt32, type: String, fhirID: String, lastUpdatedMs: Int64,
        form: Form, author: Identifier
    ) {
        self.record = record
        self.version = version
        self.type = type
        self.fhirID = fhirID
        self.lastUpdatedMs = lastUpdatedMs
        self.form = form
        self.author = author
    }

    /// Encoded as a `WireSidecar`.
    package var bytes: [UInt8] {
        var fields = WireWriter(capacity: 384)
        fields.add(1, record)
        fields.add(2, UInt64(version))
        fields.add(3, type)
        fields.add(4, fhirID)
        fields.add(5, UInt64(clamping: lastUpdatedMs))
        fields.add(6, UInt64(form.rawValue))
        fields.add(7, mediaType)
        for edit in edits {
            var entry = WireWriter(capacity: edit.inserted.count + 16)
            entry.add(1, UInt64(edit.offset))
            entry.add(2, UInt64(edit.deleted))
            if !edit.inserted.isEmpty { entry.add(3, bytes: edit.inserted) }
            fields.add(8, bytes: entry.bytes)
        }
        fields.add(9, author)
        fields.add(10, patient)
        for claim in claims {
            var entry = WireHeldClaim()
            entry.id = claim.id.bytes.field
            entry.criteria = claim.criteria
            fields.add(11, bytes: Wire.encode(entry))
        }
        fields.add(12, contentBytes)
        if let origin {
            var entry = WireSharedOrigin()
            entry.custodian = origin.custodian.bytes.field
            entry.share = origin.share.bytes.field
            entry.transaction = origin.transaction.bytes.field
            entry.requester = (origin.requester?.bytes ?? []).field
            entry.contexts = origin.contexts.map(\.bytes.field)
            fields.add(13, bytes: Wire.encode(entry))
        }
        fields.add(14, UInt64(sensitivity.bits))
        fields.add(15, UInt64(judgedIn))
        for name in awaited { fields.add(16, bytes: Array(name.utf8)) }
        for person in earlierAuthors { fields.add(17, person) }
        return fields.bytes
    }

    /// The resource as it is served: the content with the server's edits.
    package func served(_ content: [UInt8]) throws -> [UInt8] {
        try Edits.apply(edits, to: content)
    }
}
