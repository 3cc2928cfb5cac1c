import CairnKit
import ClaimRules
import FoundationEssentials

/// What an insurer learns of a patient.
struct Insured: Codable, Sendable {
    /// More identifiers than any real Patient has.
    private static let identifiersMax = 32

    /// The patient's pseudonym, which is stable for one pair of member and insurer.
    var pseudonym = ""
    var name = ""
    var birthDate, deathDate: String?
    /// Each as `system|value`.
    var identifiers: [String] = []
    /// The number of the policy that the claim names.
    var policy: String?

    /// - Parameter reference: the claim's `patient`.
    init(_ patient: JSONView?, reference: JSONView? = nil) {
        let first = patient?.names.first
        let parts = (first?.given ?? []) + [first?.family].compactMap { $0 }
        name =
            first?.text
            ?? (parts.isEmpty ? reference?["display"]?.string ?? "" : parts.joined(separator: " "))
        birthDate = patient?["birthDate"]?.string
        deathDate = patient.flatMap { Death(of: $0) }?.time
        // Her person on the ledger is no business of an insurer.
        let all = ((patient?.identifiers ?? []) + (reference?.identifiers ?? []))
            .filter { $0.person == nil }
        identifiers = all.prefix(Self.identifiersMax).compactMap { identifier in
            identifier.system.flatMap { system in identifier.value.map { "\(system)|\($0)" } }
        }
    }

    /// Whether this patient can be the holder of a policy. The policy number alone is not enough,
    /// since it is on the ledger, and an identifier may be mistyped.
    func resembles(_ holder: Insured, sharesKey: Bool) -> Bool {
        if let birthDate, let other = holder.birthDate { return birthDate == other }
        let words = [name, holder.name].map { Set($0.lowercased().split { !$0.isLetter }) }
        return sharesKey || words[0].intersection(words[1]).count >= max(1, min(2, words[1].count))
    }

    /// The search keys by which an insurer finds the patient's policies.
    func searchKeys(_ key: InsuranceKey) -> [String] {
        ([pseudonym] + identifiers.prefix(Self.identifiersMax)).map {
            "\(key.token("insured", $0))"
        }
    }
}

/// What both parties of a policy sign, by its hash.
struct PolicyTerms: Codable, Sendable {
    let salt: String
    let plan: Data
    let start: String
    let end: String?
}

/// A policy as it travels to the insurer, and as it is kept. The patient's member keeps the terms
/// alone.
struct PolicyFile: Codable, Sendable {
    let id: String
    /// `PolicyTerms`, in the bytes to which the ledger commits.
    let terms: Data
    var insured: Insured?
}

/// A version of a record, with the secret that opens its commitment on the ledger.
struct Opening: Codable, Sendable {
    /// `Type/id` at the provider.
    var reference: String
    let record, transaction: String
    /// Empty if the content is only a Claim's bill.
    var secret: String
    let version: UInt32
    var content: Data

    var isOfDirectory: Bool {
        JSONView.directoryTypes.contains(ReferenceTarget(reference).typeName ?? "")
    }

    /// This opening of a Claim, reduced to the Claim's bill.
    var billed: Opening {
        get throws {
            let claim = try content.json
            let bill = try claim.bill
            guard bill.compact != claim.compact else { return self }
            var opening = self
            opening.secret = ""
            opening.content = Data(bill.rawBytes)
            return opening
        }
    }
}

/// A version of a record that the insurer gets as a shared copy.
struct Citation: Codable, Sendable {
    /// `Type/id` at the provider.
    let reference: String
    let record: String
    var version: UInt32

    init(_ row: VersionRow, version: UInt32) {
        reference = row.reference
        record = "\(row.record)"
        self.version = version
    }

    /// Omits the provider's FHIR id for the record, since that id may reveal what it is about.
    init(_ opening: Opening) {
        reference = "\(ReferenceTarget(opening.reference).typeName ?? "")/\(opening.record)"
        record = opening.record
        version = opening.version
    }
}

/// The records that a provider shares for a claim.
struct Evidence: Codable, Sendable {
    /// When a visit or a dispense took place, by its provider's word. A typed reason keeps the
    /// record back, and must not have each such claim flagged as citing none.
    struct Outline: Codable, Sendable {
        static let types = ["Encounter", "MedicationDispense"]

        let type, status, start, end, handedOver: String?

        init(_ resource: JSONView) {
            type = resource.resourceType
            status = resource["status"]?.string
            start = resource["period"]?["start"]?.string
            end = resource["period"]?["end"]?.string
            handedOver = resource["whenHandedOver"]?.string
        }

        var resource: JSONObject {
            JSONObject([
                "resourceType": type, "status": status, "whenHandedOver": handedOver,
                "period": JSONObject(["start": start, "end": end]),
            ])
        }
    }

    /// The Claim itself, if it is more than its bill.
    var claim: Citation?
    var cited: [Citation] = []
    /// The ids of the shares that deliver these records.
    var shares: [String] = []
    var outlines: [Outline]?

    var all: [Citation] { cited + [claim].compactMap { $0 } }
}

/// All that an insurer keeps of a claim.
struct ClaimSubmission: Codable, Sendable {
    /// A service's tokens under the provider's key.
    struct Tokens: Codable, Sendable { let primary, secondary: String }

    let id: String
    /// The bill.
    var claim: Opening
    /// The directory records that the bill names.
    var cited: [Opening]
    let insured: Insured
    /// By line, for its first day.
    let tokens: [Int: Tokens]
    /// By line, for each of its later days; `nil` from a release up to 0.8.0.
    var laterTokens: [Int: [Tokens]]?
    /// What another insurer has granted, by line; `nil` where the provider's node does not know.
    let paidByOthers: [Int: Int64]?
    /// `nil` in a file of release 0.5.0, which has the whole Claim and all cited records.
    var evidence: Evidence?

    /// By line, in the order of `ClaimLine.identities`.
    var dayTokens: [Int: [Tokens]] {
        tokens.mapValues { [$0] }.merging(laterTokens ?? [:]) { $0 + $1 }
    }
}

/// What the insurer tells the provider. The ledger has the hash of its encoding.
struct ClaimOutcome: Codable, Sendable {
    let salt: String
    let patientName: String
    let policy: String?
    let planName: String
    var officer: String
    var adjudication: Adjudication
    var events: [ClaimEvent]
}

/// An outcome in its committed bytes, with the revision of the ledger's entry. It is also the
/// provider's file.
struct ClaimReport: Codable, Sendable {
    var revision: UInt32
    var outcome: Data?
    /// In the provider's file: the other members' records that identify the patient.
    var sources: [String]?
    /// In the provider's file, oldest first.
    var questions: [ClaimQuestion]?

    /// The keys by which the provider finds its file.
    var searchKeys: [String] {
        CaseEraser.searchKeys(sources ?? []) + (questions == nil ? [] : [ClaimQuestions.askedKey])
            + (questions?.isUnanswered == true ? [ClaimQuestions.unansweredKey] : [])
    }
}

/// The insurer's file on a claim.
struct ClaimFile: Codable, Sendable {
    var submission: ClaimSubmission
    /// For each of `submission.cited`, whether it opens its commitment.
    var verified: [Bool]
    /// A `ClaimOutcome`.
    var outcome = Data()
    /// The patient's words, by the raw value of `ClaimEvent.Kind`.
    var statements: [String: String] = [:]
    /// The newest decision of an officer.
    var review: OfficerReview?
    var usage = Account.Usage()

    /// The bill, and the insurer's last word on it.
    var decided: (content: ClaimContent, outcome: ClaimOutcome) {
        get throws {
            let last: ClaimOutcome = try outcome.decoded()
            let currency = last.adjudication.currency
            return (
                try ClaimContent(submission.claim.content.json, defaultCurrency: currency), last
            )
        }
    }
}

/// The names of the calls from a provider or a patient's member to an insurer, and of the
/// calls from an insurer to a provider.
enum InsuranceCall: String {
    /// Answered with the plans, as `[Data]`.
    case plans = "insurance.plans"
    /// A `PolicyFile`.
    case enrol = "insurance.enrol"
    /// An `Eligibility`, answered with a CoverageEligibilityResponse.
    case eligibility = "insurance.eligibility"
    /// A `Cover`, answered with the id of the signed policy, in an array that may be empty.
    case cover = "insurance.cover"
    /// A `NewShares`, answered with a `ShareExchange.Progress`.
    case shares = "insurance.shares"
    /// The batches of those shares, as `[Data]`.
    case copies = "insurance.copies"
    /// A `[ClaimSubmission]`, answered with `[ClaimReport?]`.
    case submit = "insurance.submit"
    /// A claim's id, answered with a `ClaimReport`.
    case report = "insurance.report"
    /// A `PolicyClaims`, answered with `[ClaimView]`.
    case claims = "insurance.claims"
    /// An `Objection`, answered with a `ClaimReport`.
    case object = "insurance.object"
    /// A `Proof`, from the insurer; answered with a proof file that has no content.
    case proof = "insurance.proof"
    /// A claim's id, from the insurer; answered with `Grants`.
    case grants = "insurance.grants"
    /// A claim's id, from the insurer; answered once the ledger has followed the stored Claim.
    case standing = "insurance.standing"
    /// A claim's id, from the insurer; answered with `Evidence`.
    case evidence = "insurance.evidence"
    /// Claims' ids, from the insurer; answered with whether each bill is still permitted, by id.
    case bills = "insurance.bills"
    /// A `Question`, from the insurer.
    case ask = "insurance.ask"
    /// Claims' ids, from the insurer; answered with the `[ClaimQuestion]` of each, by id.
    case questions = "insurance.questions"

    struct NewShares: Codable {
        let ids: [String]
        /// The height of a block by which all of these shares are on the ledger.
        let height: UInt64
    }

    struct Cover: Codable {
        let insured: Insured
        let day: String
    }

    struct Question: Codable { let claim, text: String }

    struct Grants: Codable { let paidByOthers: [Int: Int64]? }

    struct Eligibility: Codable {
        let insured: Insured
        let request: Data
    }

    struct PolicyClaims: Codable {
        let policy: String
        /// `nil` for all.
        var claim: String?
        /// The last claim of the answer before, if that was full.
        var after: String?
    }

    struct Objection: Codable {
        let claim: String
        /// The policy that authorises the patient's member to object, if it is not the provider.
        let policy: String?
        let isDispute: Bool
        let text: String
    }

    struct Proof: Codable {
        let claim, record: String
        let version: UInt32
    }
}

extension Data {
    /// The commitment to salted bytes.
    var commitment: Data { Digest.sha256([UInt8](self)).bytes.field }

    func decoded<Value: Decodable>() throws -> Value {
        try JSONDecoder().decode(Value.self, from: self)
    }

    var json: JSONView { get throws { try JSONDocument(parsing: [UInt8](self)).root } }
}
