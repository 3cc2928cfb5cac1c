import AuditReports
import CairnKit
import FoundationEssentials

/// What a patient's home member asks another member, the custodian of some of their records.
enum PortalCall: String {
    /// `Connecting`, answered with `Prepared`.
    case connect = "portal.connect"
    /// The id of a revoked key, answered with the number of its consents that have ended.
    case stolen = "portal.stolen"
    /// A connection's id, answered with `[Rule]`.
    case rules = "portal.rules"
    /// A connection's id, answered with `Accesses`.
    case accessLog = "portal.access-log"
    /// A connection's id, answered with the other members whose results or fills are in the chart.
    case thirdParties = "portal.third-parties"
    /// `Drafting`, answered with `Prepared`.
    case prepare = "portal.prepare"
    /// A `WireSubmitItem`, answered with the transaction's id.
    case submit = "portal.submit"
    /// A list with the `SharedValue` of one `RecordsRequest`, new or answered. A node of 0.8.0
    /// first sends an empty list.
    case sharedRequest = "portal.shared-request"

    /// Asks for the consents that connect a patient's records with their home member.
    struct Connecting: Codable {
        /// The patient or guardian at the home member.
        let person: Identifier
        let token: String
        /// A `WireStamp` on `challenge`, by a key of their person at the custodian. Empty if that
        /// person is a `LinkedAccount`.
        let proof: Data
        /// Whom a guardian means; `nil` for the person's own records.
        let ward: Ward?
    }

    /// Tells a guardian's wards apart, also twins.
    struct Ward: Codable, Equatable {
        let birthDate, familyName: String
        let givenNames: [String]
        /// `Patient.multipleBirthInteger`.
        let birthOrder: Int?

        init(_ patient: JSONView) {
            let name = patient.names.first
            birthDate = patient["birthDate"]?.string ?? ""
            familyName = name?.family?.lowercased() ?? ""
            givenNames = (name?.given ?? []).joined(separator: " ").lowercased()
                .split(separator: " ").map(String.init)
            birthOrder = patient["multipleBirthInteger"]?.integer
        }

        /// Whether both could describe one child, with something left out of either.
        func resembles(_ other: Ward) -> Bool {
            let names = Set(givenNames)
            let others = Set(other.givenNames)
            return birthDate == other.birthDate
                && (names.isSubset(of: others) || others.isSubset(of: names))
                && (birthOrder == nil || other.birthOrder == nil || birthOrder == other.birthOrder)
        }
    }

    /// Who accessed a patient's records at one member.
    struct Accesses: Codable {
        let entries: [AccessEntry]
        /// Whether older audit events are left out.
        let hasOlder: Bool
    }

    struct Drafting: Codable {
        let connection: String
        /// A FHIR Consent.
        let consent: Data
    }

    /// Commands of the contract `basis` (`WireOpenBasis`, in hex), and who must sign them.
    struct Prepared: Codable {
        let person: Identifier
        let commands: [String]
    }

    /// A consent or an objection.
    struct Rule: Codable {
        let id, sentence: String
        /// By language tag, so that the custodian does not learn the reader's.
        let translations: [String: String]
    }

    /// What a person signs to prove to a custodian that their identities at both members are
    /// theirs.
    static func challenge(custodian: Identifier, homePerson: Identifier) -> Digest {
        Digest.sha256(Array("cairn/v1/portal-connect\0".utf8) + custodian.bytes + homePerson.bytes)
    }
}
