package import CairnKit
import Terminology

/// The safety check for one request's caller, which other features' handlers use.
package struct SafetyHandler: RouteHandler {
    package let context: RouteContext

    package init(context: RouteContext) { self.context = context }

    /// The site's formulary, or else the starter set.
    package func formulary() throws -> DrugKnowledge { try services[FormularyStore.self].current() }

    /// The allergies and current medicines that the caller may read, at any member.
    package func medicationProfile(of patient: StoredVersion) async throws -> MedicationProfile {
        try await check(patient).profile
    }

    /// The same, with the problems and results that any rule depends on.
    package func prescribingProfile(of patient: StoredVersion) async throws -> MedicationProfile {
        var check = try await check(patient)
        try await check.readOverview()
        return check.profile
    }

    private func check(_ patient: StoredVersion) async throws -> RecordCheck {
        var check = try await RecordCheck(of: patient, reader)
        let missing = try await reader.missing.members(asking: patient.row.record)
        check.profile.gaps += missing.map(\.sentence)
        if try reader.missing.mayLackMembers(of: patient.row.record, beside: missing) {
            check.profile.gaps.append(Self.confidentialCare)
        }
        for name in try reader.missing.membersHoldingBackMedicines(of: patient.row.record) {
            check.profile.gaps.append(
                "\(name) has kept back a medicine. Ask the patient."
            )
        }
        for name in try reader.missing.membersWithholdingSensitive(of: patient.row.record) {
            check.profile.gaps.append(
                "Sensitive records at \(name), if there are any. Ask the patient.")
        }
        if let fault = try formulary().fault { check.profile.gaps.append(fault) }
        return check
    }

    /// Checks a medicine by the formulary, and by the site's CDS Hooks service if it has one.
    ///
    /// - Parameters:
    ///   - except: the records of the order itself.
    ///   - former: an order that it replaces, which is no duplicate but still interacts.
    ///   - unsaved: Conditions and MedicationRequests that will be stored before it.
    package func safetyCheck(
        _ medicine: ProposedMedicine, for patient: StoredVersion, except: Set<Identifier> = [],
        replacing former: Identifier? = nil, unsaved: [JSONView] = []
    ) async throws -> SafetyReport {
        let hasOpened = try reader.openForPrescribing(patient.row)
        var check = try await check(patient)
        try await check.assume(unsaved)
        try await check.read(for: [medicine])
        var profile = check.profile
        let replaced = profile.medicines.filter { $0.order ?? $0.record == former }
        profile.finished += replaced.map { [nowMs = profile.nowMs] in ($0, nowMs) }
        let own = except.union([former].compactMap(\.self))
        profile.medicines.removeAll { own.contains($0.order ?? $0.record) }
        profile.stopped.removeAll { except.contains($0.entry.order ?? $0.entry.record) }
        // The order itself may be the lower dose that replaced it.
        if !except.isEmpty { profile.stopped.removeAll { $0.reason.hasPrefix("Changed: ") } }
        profile.finished.removeAll { except.contains($0.entry.order ?? $0.entry.record) }
        var report = try SafetyCheck(medicine, profile, services).report(medicine: medicine)
        if hasOpened {
            report.note = translatable(
                "This check opened the whole chart. The patient and the privacy officer see that.")
        }
        if profile.allergies.isEmpty {
            report.skip("Allergies: the records that you may read say nothing. Ask the patient.")
        }
        // A stored order is also checked against restricted records.
        if except.isEmpty { report = try notingRestrictions(report, of: patient) }
        if let service = services[FormularyStore.self].decisionSupport {
            try await CDSCall(service: service, context: context).consult(
                medicine, storedAs: own, patient, profile, &report)
        }
        return report
    }

    /// Checks a dose that is about to be given, together with earlier ones.
    ///
    /// - Parameter hidden: those that the caller may not read.
    package func safetyCheck(
        giving dose: GivenDose, after earlier: [GivenDose], hidden: [GivenDose],
        prescribed: ProposedMedicine, for patient: StoredVersion
    ) async throws -> SafetyReport {
        var check = try await RecordCheck(of: patient, reader)
        try await check.read(for: [prescribed])
        return try SafetyCheck(prescribed, check.profile, services).report(
            giving: dose, after: earlier, hidden: hidden, prescribed: prescribed)
    }

    /// Checks a new allergy against the current medicines.
    package func safetyCheck(allergy: ProposedMedicine, for patient: StoredVersion) async throws
        -> SafetyReport
    {
        let check = try SafetyCheck(allergy, try await medicationProfile(of: patient), services)
        return try notingRestrictions(check.report(allergy: allergy), of: patient)
    }

    /// Checks the current medicines against the allergies and each other.
    package func safetyReview(of patient: StoredVersion) async throws -> SafetyReport {
        var check = try await check(patient)
        try await check.read(for: check.profile.medicines.map(\.item))
        // Missing results matter when a medicine is prescribed.
        check.profile.sought = []
        return try notingRestrictions(
            SafetyCheck(nil, check.profile, services).review(), of: patient)
    }

    /// Checks some of the current medicines as if the others were stopped: each as a prescription,
    /// and each pair once. The first record of an alert is the medicine that it is about.
    package func safetyCheck(together medicines: Set<Identifier>, for patient: StoredVersion)
        async throws -> SafetyReport
    {
        var check = try await check(patient)
        let kept = check.profile.medicines.filter { medicines.contains($0.order ?? $0.record) }
        try await check.read(for: kept.map(\.item))
        var profile = check.profile
        let sinceMs = profile.nowMs - SafetyCheck.toleranceMs
        let taken = profile.medicines + profile.finished.filter { $0.endMs > sinceMs }.map(\.entry)
        profile.finished = []
        profile.sought = []
        profile.stopped.removeAll { $0.reason.hasPrefix("Changed: ") }
        var all = SafetyReport(recognised: false, checkedAs: [], source: try formulary().label)
        for (place, entry) in kept.enumerated() {
            let own = entry.order ?? entry.record
            let older = kept[(place + 1)...].filter { ($0.order ?? $0.record) != own }
            profile.medicines = older
            // The rest still count for what she is used to.
            profile.renewed = taken.filter { other in
                other.record != entry.record && !older.contains { $0.record == other.record }
            }
            let report = try SafetyCheck(entry.item, profile, services).report(medicine: entry.item)
            for var alert in report.alerts {
                alert.records.insert(own, at: 0)
                all.alerts.append(alert)
            }
            for gap in report.notChecked { all.skip(gap) }
            all.recognised = all.recognised || report.recognised
            all.checkedAs = Set(all.checkedAs + report.checkedAs).sorted()
        }
        if profile.allergies.isEmpty {
            all.skip("Allergies: the records that you may read say nothing. Ask the patient.")
        }
        all.alerts.sort { $0.severity.rank < $1.severity.rank }
        if services[FormularyStore.self].decisionSupport != nil {
            all.skip("The site's decision support service was not asked.")
        }
        return try notingRestrictions(all, of: patient)
    }

    /// Checks what can be checked by somebody who may not read the patient's records.
    package func safetyCheck(withoutRecords medicine: ProposedMedicine, born: String?) throws
        -> SafetyReport
    {
        var profile = MedicationProfile(nowMs: Int64(clamping: clock()))
        profile.readAge(born: born)
        profile.gaps = [
            "Allergies, other medicines and death: the patient's records are not shared with you."
        ]
        if services[FormularyStore.self].decisionSupport != nil {
            profile.gaps.append("The site's decision support service was not asked.")
        }
        return try SafetyCheck(medicine, profile, services).report(medicine: medicine)
    }
}

extension SafetyCheck {
    init(
        _ item: ProposedMedicine?, _ profile: MedicationProfile, _ services: FeatureServices
    ) throws {
        let terms = services[TermStore.self]
        self.init(knowledge: try services[FormularyStore.self].current(), patient: profile)
        let recorded = (profile.allergies + profile.medicines + profile.finished.map(\.entry))
            .flatMap(\.item.rxNormCodes)
        for code in Set(recorded + (item?.rxNormCodes ?? [])) {
            ingredientsOfCode[code] = try terms.ingredients(rxNorm: code).map(\.display)
        }
        let items =
            (profile.allergies + profile.medicines + profile.stopped.map(\.entry)).map(\.item)
            + [item].compactMap(\.self)
        for (system, code) in items.flatMap(\.codings)
        where system == TermSystem.snomed.rawValue && relatives[code] == nil {
            let ancestry = try terms.ancestry(system: system, code: code)
            guard let own = ancestry.first else { continue }
            relatives[code] = (
                own.names, ancestry.dropFirst().flatMap(\.names),
                try terms.descendants(snomed: code)
            )
        }
        // A name that cannot be looked up is reported as unknown.
        ingredientsOfName = { (try? terms.ingredients(named: $0))?.map(\.display) ?? [] }
    }
}

extension ProposedMedicine {
    /// Whether it is prescribed in a way that can kill any patient.
    package func hasFatalRoute(_ services: FeatureServices) throws -> Bool {
        try SafetyCheck(self, MedicationProfile(nowMs: 0), services).hasFatalRoute(self)
    }

    /// Whether an AllergyIntolerance raises a severe alert for this medicine.
    package func conflicts(with allergy: StoredVersion, _ services: FeatureServices) throws -> Bool
    {
        let json = try allergy.parsed()
        guard ClinicalState.isCurrent(allergy: json) else { return false }
        let entry = MedicationProfile.Entry(
            item: ProposedMedicine(resource: json), memberName: "", record: allergy.row.record)
        return try SafetyCheck(self, MedicationProfile(nowMs: 0, allergies: [entry]), services)
            .report(medicine: self).alerts.contains {
                $0.kind == .allergy && $0.severity == .severe
            }
    }
}
