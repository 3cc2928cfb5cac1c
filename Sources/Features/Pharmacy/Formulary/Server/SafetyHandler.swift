package import HTTPKit
package import LedgerCore
import NodeSupport
package import RecordStore
import Terminology

/// The safety check for one request's caller, which other features' handlers use.
package struct SafetyHandler: RouteHandler {
    package let context: RouteContext

    package init(context: RouteContext) { self.context = context }

    /// The site's formulary, or else the starter set.
    package func formulary() throws -> DrugKnowledge { try services[FormularyStore.self].current() }

    /// The allergies and current medicines that the caller may read, at any member.
    package func medicationProfile(of patient: StoredVersion) async throws -> MedicationProfile {
        try await MedicationProfile(of: patient, reader)
    }

    /// Checks a medicine by the formulary, and by the site's CDS Hooks service if it has one.
    ///
    /// - Parameter except: the records of the order itself, and of one that it replaces.
    package func safetyCheck(
        _ medicine: ProposedMedicine, for patient: StoredVersion, except: Set<Identifier> = []
    ) async throws -> SafetyReport {
        var profile = try await medicationProfile(of: patient)
        profile.medicines.removeAll { except.contains($0.record) }
        var report = try check(medicine, profile).report(medicine: medicine)
        if let service = services[FormularyStore.self].decisionSupport {
            try await CDSCall(service: service, context: context).consult(
                medicine, storedAs: except, patient, profile, &report)
        }
        return report
    }

    /// Checks a new allergy against the current medicines.
    package func safetyCheck(allergy: ProposedMedicine, for patient: StoredVersion) async throws
        -> SafetyReport
    {
        try check(allergy, try await medicationProfile(of: patient)).report(allergy: allergy)
    }

    /// Checks what can be checked by somebody who may not read the patient's records.
    package func safetyCheck(withoutRecords medicine: ProposedMedicine) throws -> SafetyReport {
        var profile = MedicationProfile(nowMs: Int64(clamping: clock()))
        profile.gaps = [
            "Allergies, other medicines and death: the patient's records are not shared with you."
        ]
        if services[FormularyStore.self].decisionSupport != nil {
            profile.gaps.append("The site's decision support service was not asked.")
        }
        return try check(medicine, profile).report(medicine: medicine)
    }

    private func check(_ item: ProposedMedicine, _ profile: MedicationProfile) throws -> SafetyCheck
    {
        let terms = services[TermStore.self]
        var check = SafetyCheck(knowledge: try formulary(), patient: profile)
        let items = [item] + (profile.allergies + profile.medicines).map(\.item)
        for code in Set(items.flatMap(\.rxNormCodes)) {
            check.ingredientsOfCode[code] = try terms.ingredients(rxNorm: code).map(\.display)
        }
        // A name that cannot be looked up is reported as unknown.
        check.ingredientsOfName = { (try? terms.ingredients(named: $0))?.map(\.display) ?? [] }
        return check
    }
}
