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

    package init(bytes: [UInt8]) throws(MalformedBytes) {
        let wire = try Wire.decode(
            WireSidecar.self, from: bytes, what: "sidecar", limitBytes: Sidecar.bytesMax)
        guard let form = Form(rawValue: wire.form.rawValue) else {
            throw MalformedBytes("sidecar", .badField)
        }
        self.init(
            record: try Identifier(field: wire.record, of: "sidecar"), version: wire.version,
            type: wire.type, fhirID: wire.fhirID,
            lastUpdatedMs: Int64(clamping: wire.lastUpdatedMs), form: form,
            author: try Identifier(field: wire.author, of: "sidecar"))
        mediaType = wire.mediaType
        edits = wire.edits.map {
            Edit(offset: Int($0.offset), deleted: Int($0.deleted), inserted: [UInt8]($0.inserted))
        }
        if !wire.patient.isEmpty { patient = try Identifier(field: wire.patient, of: "sidecar") }
        for claim in wire.claims {
            claims.append(
                HeldReservation(
                    id: try Digest(field: claim.id, of: "sidecar"), criteria: claim.criteria))
        }
        contentBytes = wire.contentBytes
        sensitivity.bits = wire.sensitivity
        judgedIn = wire.judgedIn
        awaited = wire.awaited
        for author in wire.earlierAuthors {
            earlierAuthors.append(try Identifier(field: author, of: "sidecar"))
        }
        if wire.hasOrigin {
            origin = Origin(
                custodian: try Identifier(field: wire.origin.custodian, of: "sidecar"),
                share: try Digest(field: wire.origin.share, of: "sidecar"),
                transaction: try Digest(field: wire.origin.transaction, of: "sidecar"),
                requester: Identifier(wire.origin.requester),
                contexts: wire.origin.contexts.compactMap { Identifier($0) })
        }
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
