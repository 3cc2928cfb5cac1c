import Contracts
import FHIR
package import LedgerCore
import NodeSupport

/// The field numbers are those of `WireSidecar` and `WireByteEdit`.
extension Sidecar {
    /// Reads a sidecar that the vault has decrypted.
    package init(bytes: [UInt8]) throws(MalformedBytes) {
        guard bytes.count <= Sidecar.bytesMax else { throw MalformedBytes("sidecar", .oversize) }
        do {
            self = try bytes.withUnsafeBytes { try Sidecar(message: $0) }
        } catch { throw MalformedBytes("sidecar", .badField) }
    }

    private init(message: UnsafeRawBufferPointer) throws {
        var record: Identifier? = nil
        var author: Identifier? = nil
        var form: Form? = nil
        var rest = message
        version = 0
        type = ""
        fhirID = ""
        lastUpdatedMs = 0
        while let field = try WireField(popping: &rest) {
            switch field.number {
            case 1: record = try field.identifier()
            case 2: version = field.uint32
            case 3: type = field.text
            case 4: fhirID = field.text
            case 5: lastUpdatedMs = Int64(clamping: field.integer)
            case 6: form = Form(rawValue: Int(clamping: field.integer))
            case 7: mediaType = field.text
            case 8: edits.append(try field.edit())
            case 9: author = try field.identifier()
            case 10: patient = try field.identifier()
            case 11: claims.append(try field.reservation())
            case 12: contentBytes = field.integer
            case 13: origin = try field.origin()
            case 14: sensitivity.bits = field.uint32
            case 15: judgedIn = field.uint32
            case 16: awaited.append(field.text)
            case 17: earlierAuthors.append(try field.identifier())
            default: throw WireField.invalid
            }
        }
        guard let record, let author, let form else { throw WireField.invalid }
        self.record = record
        self.author = author
        self.form = form
    }
}

extension WireField {
    fileprivate func edit() throws -> Edit {
        var offset = 0
        var deleted = 0
        var inserted = [UInt8]()
        var rest = bytes
        while let field = try WireField(popping: &rest) {
            switch field.number {
            case 1: offset = Int(field.uint32)
            case 2: deleted = Int(field.uint32)
            case 3: inserted = Array(field.bytes)
            default: throw WireField.invalid
            }
        }
        return Edit(offset: offset, deleted: deleted, inserted: inserted)
    }

    fileprivate func reservation() throws -> Sidecar.HeldReservation {
        let wire = try Wire.decode(
            WireHeldClaim.self, from: Array(bytes), what: "sidecar", limitBytes: Sidecar.bytesMax)
        return Sidecar.HeldReservation(
            id: try Digest(field: wire.id, of: "sidecar"), criteria: wire.criteria)
    }

    fileprivate func origin() throws -> Sidecar.Origin {
        let wire = try Wire.decode(
            WireSharedOrigin.self, from: Array(bytes), what: "sidecar", limitBytes: Sidecar.bytesMax
        )
        return Sidecar.Origin(
            custodian: try Identifier(field: wire.custodian, of: "sidecar"),
            share: try Digest(field: wire.share, of: "sidecar"),
            transaction: try Digest(field: wire.transaction, of: "sidecar"),
            requester: Identifier(wire.requester),
            contexts: wire.contexts.compactMap { Identifier($0) })
    }
}
