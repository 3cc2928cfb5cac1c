/// The grounds for erasure. The list is closed, and the raw values appear on the ledger.
package enum ErasureGround: String, Sendable, CaseIterable {
    /// The retention period has ended.
    case retentionEnded = "retention-ended"
    /// The patient wants it (for example GDPR article 17), and nothing obliges the member any more.
    case patientRequest = "patient-request"
    /// The patient wrote them, and takes them back.
    case patientAuthored = "patient-authored"
    /// Another member is the custodian.
    case sharedCopy = "shared-copy"
    /// Research is over, or consent to it has ended.
    case researchCopy = "research-copy"
    /// The records were stored unlawfully, for example under the wrong patient.
    case unlawful = "unlawful"
    /// A court or an authority demands it.
    case order = "order"

    /// Whether the time that the retention schedule asks for must be over.
    package var waitsForRetention: Bool { self == .retentionEnded || self == .patientRequest }
}
