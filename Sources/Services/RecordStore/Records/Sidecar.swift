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

    package var bytes: [UInt8] {
        var wire = WireSidecar()
        wire.record = record.bytes.field
        wire.version = version
        wire.type = type
        wire.fhirID = fhirID
        wire.lastUpdatedMs = UInt64(clamping: lastUpdatedMs)
        wire.form = WireContentForm(rawValue: form.rawValue) ?? .unspecified
        wire.mediaType = mediaType
        wire.edits = edits.map { edit in
            var entry = WireByteEdit()
            entry.offset = UInt32(edit.offset)
            entry.deleted = UInt32(edit.deleted)
            entry.inserted = edit.inserted.field
            return entry
        }
        wire.author = author.bytes.field
        if let patient { wire.patient = patient.bytes.field }
        wire.claims = claims.map { claim in
            var entry = WireHeldClaim()
            entry.id = claim.id.bytes.field
            entry.criteria = claim.criteria
            return entry
        }
        wire.contentBytes = contentBytes
        wire.sensitivity = sensitivity.bits
        wire.judgedIn = judgedIn
        wire.awaited = awaited
        wire.earlierAuthors = earlierAuthors.map(\.bytes.field)
        if let origin {
            wire.origin.custodian = origin.custodian.bytes.field
            wire.origin.share = origin.share.bytes.field
            wire.origin.transaction = origin.transaction.bytes.field
            wire.origin.requester = (origin.requester?.bytes ?? []).field
            wire.origin.contexts = origin.contexts.map(\.bytes.field)
        }
        return Wire.encode(wire)
    }

    /// The resource as it is served: the content with the server's edits.
    package func served(_ content: [UInt8]) throws -> [UInt8] {
        try Edits.apply(edits, to: content)
    }
}
