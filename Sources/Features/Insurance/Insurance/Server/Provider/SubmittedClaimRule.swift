import CairnKit
import FoundationEssentials
import InsuranceContract

/// Keeps FHIR clients from making a submitted Claim or its responses differ from what the insurer
/// has. They can change labels and tags, and void a Claim that can still be cancelled.
///
/// A write rule cannot open records, so it compares with a digest that the index keeps.
struct SubmittedClaimRule: InsurancePart, WriteRuleSource {
    let insurance: InsuranceService

    private static let types: Set<String> = ["Claim", "ClaimResponse", "ExplanationOfBenefit"]
    private static let parameter = "cairn-claim-content"

    var resourceTypes: Set<String>? { Self.types }

    static func indexEntries(of resource: JSONView?, _ row: VersionRow) -> [SearchEntry] {
        // Imported resources have their record's id or a foreign one, and need no digest.
        guard let resource, types.contains(row.type), let id = Identifier(hex: row.fhirID),
            id != row.record
        else { return [] }
        return [SearchEntry(parameter, .token(system: nil, code: digest(of: resource)))]
    }

    private static func digest(of resource: JSONView) -> String {
        var content = JSONValue(copying: resource)
        content["meta"] = nil
        return "\(Digest.sha256(content.sorted.bytes))"
    }

    func writeRule() -> WriteRules.Rule? { { try check($0) } }

    private func check(_ resource: JSONView) throws {
        guard let type = resource.resourceType, let id = resource["id"]?.string,
            let (_, entry) = try ledger.find(id, isPolicy: false), ledger.isOwn(entry.member)
        else { return }
        let same: [IndexClause] = [
            .fhirId(anyOf: [id]),
            .token(parameter: Self.parameter, anyOf: [.noSystem(code: Self.digest(of: resource))]),
        ]
        let query = IndexQuery(type: type, clauses: same, limit: 1)
        guard try records.index.rows(query, in: .whole).isEmpty else { return }
        guard type == "Claim", ClaimFollower.isVoid(resource) else {
            throw NodeError(
                .unprocessable, "this \(type) belongs to a submitted claim, and cannot be changed",
                hint: "submit a new Claim whose related.claim names it, or set the Claim's status "
                    + "to cancelled; $meta-add adds a label")
        }
        if entry.status != .cancelled { try ledger.requireCancellable(entry) }
    }
}
