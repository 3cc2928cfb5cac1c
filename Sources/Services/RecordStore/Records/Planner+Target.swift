import Crypto
import FHIR
import Identity
package import LedgerCore
import LedgerRuntime
import NodeSupport
package import struct LedgerCore.Digest

extension Planner {
    /// The record that a write targets, before its references are resolved.
    package struct Target {
        package var record: Identifier
        package var previous: UInt32
        package var type: String
        package var fhirID: String
        package var position: Int
        package var lastUpdatedMs: Int64
        var claims: [(id: Digest, kind: Attachment.Claim.Kind)] = []
        var held: [Sidecar.HeldReservation] = []
        var conditional = false
        var satisfiedBy: VersionRow?

        package init(
            record: Identifier, previous: UInt32, type: String, fhirID: String, position: Int,
            lastUpdatedMs: Int64, claims: [(id: Digest, kind: Attachment.Claim.Kind)] = [],
            held: [Sidecar.HeldReservation] = [], conditional: Bool = false,
            satisfiedBy: VersionRow? = nil
        ) {
            self.record = record
            self.previous = previous
            self.type = type
            self.fhirID = fhirID
            self.position = position
            self.lastUpdatedMs = lastUpdatedMs
            self.claims = claims
            self.held = held
            self.conditional = conditional
            self.satisfiedBy = satisfiedBy
        }

        var reference: String { satisfiedBy?.reference ?? "\(type)/\(fhirID)" }
    }
}
