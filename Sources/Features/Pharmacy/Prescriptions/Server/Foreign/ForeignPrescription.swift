package import CairnKit
import Formulary
import FoundationEssentials
import PrescriptionsContract
package import SupplyChainContract

/// A token in another network. Only hashes of it are sent, so a member that is not its issuer
/// learns nothing to dispense with.
package struct ForeignToken: Sendable {
    let token: PrescriptionToken

    /// The MedicationRequest's record at home.
    package var record: Identifier { token.record }

    /// A value that only the token's holders can compute.
    package func hash(for member: Identifier, _ purpose: String) -> Identifier {
        token.fill(by: member, key: "foreign/\(purpose)")
    }

    /// The error for a wrong token.
    package static let unknown = PrescriptionToken.unknown
}

extension ForeignToken {
    package init(text: String) throws { token = try PrescriptionToken(text: text) }
}

/// What a pharmacy in another network sees of a prescription. The issuer vouches for all of it.
package struct ForeignPrescription: Codable, Sendable {
    /// Without ids.
    let answer: PrescriptionAnswer
    /// The disclosed elements, and the ledger's entry without its key.
    let order, entry: Data
    let nowMs: UInt64

    func view(issuer: Identifier, named name: String) throws -> PrescriptionView {
        let order = try MedicationOrder([UInt8](order))
        let entry = try Wire.decode(
            WirePrescriptionState.self, from: [UInt8](entry), what: "prescription",
            limitBytes: entry.count)
        guard entry.terms.quantity <= PrescriptionContract.quantityMax,
            entry.terms.repeats <= PrescriptionContract.repeatsMax
        else { throw OrderDisclosure.altered }
        return PrescriptionView(
            id: .zero, order: order,
            concept: try order.concept
                ?? answer.medicine.map { try JSONDocument(parsing: [UInt8]($0)).root },
            issuer: issuer, issuerName: name,
            signature: .init(
                person: issuer, name: answer.prescriberName ?? "", isVerified: false,
                isOwnKey: false),
            patientName: answer.patientName, birthDate: answer.birthDate, entry: entry,
            nowMs: nowMs, ending: answer.ending)
    }
}

/// What a pharmacy in another network is about to hand over.
package struct ForeignSupply: Codable, Sendable {
    /// In thousandths of the prescribed unit.
    package let quantity: UInt64
    /// Of the MedicationRequest that the pharmacist saw.
    let version: UInt32
    let supply: Supply
    /// The pack's code, if it was scanned.
    let code: String?

    package var pack: PackCode? { get throws { try code.map(PackCode.init) } }

    /// Both sides apply these rules. The comparison of the product is the pharmacy's.
    func require(fits view: PrescriptionView, _ formulary: DrugKnowledge) throws {
        guard view.status.isDispensable, quantity <= view.entry.available else {
            throw view.conflict(asking: Amount(quantity))
        }
        guard !view.isControlled(formulary) else { throw PrescriptionView.controlled }
        guard !supply.differences.contains(Product.Difference.ingredient.rawValue) else {
            throw NodeError(
                .conflict, "nothing was dispensed; \(supply.mismatch(with: view))",
                hint: "another ingredient cannot be substituted abroad; for a local brand of the "
                    + "same one, spell it as the prescription does")
        }
        if let refusal = supply.refusal(for: view) { throw refusal }
    }
}

extension PrescriptionView {
    static let controlled = NodeError(
        .conflict, "a controlled drug cannot be dispensed in another network",
        hint: "the patient needs a local prescription")

    private static let controlledGroups: Set = [
        "controlled drugs", "opioids", "benzodiazepines", "Z-drugs", "gabapentinoids",
    ]
    /// The same by ATC code, with barbiturates and stimulants.
    private static let controlledCodes = [
        "N01AH", "N02A", "N02BF", "N03AA", "N03AE", "N05BA", "N05CA", "N05CD", "N05CF", "N06BA",
        "N07BC",
    ]
    /// Parts of names that the starter formulary has in no group.
    private static let controlledStems = [
        "amfetamin", "amphetamin", "barbital", "clobazam", "ketamin", "oxybate", "phenidat",
        "tapentadol", "zopiclon", "adderall", "butalbital", "chlordiazepoxid", "codein", "concerta",
        "ritalin", "suboxone", "vyvanse",
    ]

    func isControlled(_ formulary: DrugKnowledge) -> Bool {
        let codings = concept?.items("coding") ?? []
        let names = [medicine] + codings.compactMap { $0["display"]?.string }
        return codings.compactMap { $0["code"]?.string }.contains { code in
            Self.controlledCodes.contains { code.hasPrefix($0) }
        }
            || names.contains { name in
                !formulary.product(name).groups.isDisjoint(with: Self.controlledGroups)
                    || Self.controlledStems.contains { name.lowercased().contains($0) }
            }
    }
}
