import CairnKit
import Formulary
import Sharing

/// What a pharmacist must know before handing something over.
struct DispenseCheck: Sendable {
    var report: SafetyReport
    /// The prescriber's.
    let overrides: [AlertOverride]
    let open: OpenAlerts
    /// The Patient, if this pharmacist may read it here.
    let patient: VersionRow?
}

/// The safety check on the pharmacy's side.
extension PrescriptionHandler {
    /// A share takes a block and a round trip. The first lookup waits up to five seconds for it.
    private static let shareWait = Duration.seconds(5)
    /// A replica gets its copies without a signal.
    private static let recheckMs = 500

    /// Checks the prescribed medicine or its substitute against what the pharmacist may read.
    func check(_ redeemed: Pharmacy.Redeemed, _ token: PrescriptionToken, _ supply: Supply? = nil)
        async throws -> DispenseCheck
    {
        let view = redeemed.view
        let answer = redeemed.answer
        let isSubstitute = supply?.isSubstitute == true
        let medicine = try view.order.proposed(concept(of: supply, for: view))
        let patient = try await open(readable(present([answer.patient]))).first?.stored
        var report =
            if let patient {
                try await SafetyHandler(context).safetyCheck(
                    medicine, for: patient, except: [token.record])
            } else {
                try SafetyHandler(context).safetyCheck(
                    withoutRecords: medicine, born: answer.birthDate)
            }
        if answer.hasUnreviewedAllergy == true { report.alerts.insert(Self.lateAllergy, at: 0) }
        if try answer.isReportedStopped == true
            || !readable(StopReport.all(about: [token.record], in: records)).isEmpty
        {
            report.alerts.insert(Self.reportedStop, at: 0)
        }
        let shared = answer.overrides ?? []
        try await awaitCopies(shared)
        let overrides =
            try await open(readable(present(shared))).map { AlertOverride($0.json) }
            + restrictedOverrides(among: present(shared), of: report, answer)
        if overrides.count < answer.overrideCount ?? 0 {
            report.notChecked.insert(Self.unreadOverride, at: 0)
        }
        let safety = SafetyHandler(context: context)
        if isSubstitute { report = try safety.notingRestrictions(report, of: patient) }
        if let patient, !overrides.contains(where: { $0.alert == SafetyAlert.withheld.text }),
            try await safety.hasRestrictedAlert(
                view.order.proposed(view.concept), for: patient, storedAs: token.record)
        {
            report.alerts.insert(Self.restricted, at: 0)
        }
        return DispenseCheck(
            report: report, overrides: overrides,
            open: OpenAlerts(report, overridden: isSubstitute ? [] : overrides),
            patient: patient?.row)
    }

    /// The overrides that are restricted only as the prescription is, which its token has opened,
    /// and whose alerts the pharmacist sees anyway.
    private func restrictedOverrides(
        among all: [FoundRecord], of report: SafetyReport, _ answer: PrescriptionAnswer
    ) async throws -> [AlertOverride] {
        guard let wider = reader.beyondRestrictions else { return [] }
        var overrides = [AlertOverride]()
        for found in all where try !reader.mayRead(found) && wider.mayRead(found) {
            guard Set(found.data.sensitivity.codes).isSubset(of: answer.sensitivity) else {
                continue
            }
            let override = AlertOverride(try await records.open(found.row, for: .decided).parsed())
            if report.alerts.contains(where: { $0.text == override.alert }),
                try wider.authorize(.opening, found)
            {
                overrides.append(override)
            }
        }
        return overrides
    }

    private func awaitCopies(_ ids: [String]) async throws {
        let arrivals = services[ShareExchange.self].arrivedCopies
        let start = ContinuousClock.now
        while start.duration(to: .now) < Self.shareWait {
            let seen = arrivals.height
            if try present(ids).count == ids.count { return }
            _ = await arrivals.wait(above: seen, atMostMs: Self.recheckMs)
            try Task.checkCancellation()
        }
    }

    /// What is checked: a substitute, or a pack that supplies the strength, or else the order.
    private func concept(of supply: Supply?, for view: PrescriptionView) throws -> JSONView? {
        guard let supply else { return view.concept }
        if !supply.isSubstitute {
            let prescribed = try SafetyHandler(context).formulary().product(view.medicine)
            guard supply.name != nil, !prescribed.hasStrength else { return view.concept }
        }
        let codings = supply.isSubstitute ? nil : view.concept?["coding"]
        return try JSONObject(["text": supply.title, "coding": codings]).parsed()
    }

    private static let reportedStop = SafetyAlert(
        kind: .stopped, severity: .severe,
        text: "Reported stopped: a clinician has stopped this medicine, but the prescriber has not "
            + "ended the prescription. Ask the prescriber.")

    private static let lateAllergy = SafetyAlert(
        kind: .allergy, severity: .severe,
        text: "Allergy: the prescriber's member has a record that conflicts with the prescribed "
            + "medicine, and no prescriber has reviewed it. Ask the prescriber.")

    private static let restricted = SafetyAlert(
        kind: .contraindication, severity: .severe,
        text: "The prescribed medicine has a severe alert with a restricted record that you may "
            + "not read. Ask the prescriber.")

    static let unreadOverride =
        "The prescriber overrode a severe alert that you cannot read here. Ask the prescriber."

    private func present(_ ids: [String]) throws -> [FoundRecord] {
        try ids.compactMap { Identifier(hex: $0) }
            .compactMap { try records.index.found(record: $0) }
    }

    /// A supply with the pharmacist's override.
    ///
    /// - Throws: `NodeError.conflict` for a severe alert that it does not cover.
    func clearing(_ supply: Supply, _ check: DispenseCheck, by given: PrescriptionAPI.Override?)
        throws -> Supply
    {
        guard !check.open.isEmpty else { return supply }
        guard let reason = check.open.reason(in: given) else {
            throw check.open.refusal("nothing was dispensed")
        }
        var supply = supply
        supply.overrideReason = reason
        // The dispense goes to the prescriber whatever else is shared, so it quotes no record.
        supply.overridden = check.open.alerts.map { alert in
            let ids = alert.records.map { "\($0)" }.joined(separator: ", ")
            let text = "Severe \(alert.kind.rawValue) alert about record \(ids)."
            return ids.isEmpty
                ? alert : SafetyAlert(kind: alert.kind, severity: .severe, text: text)
        }
        supply.sensitivity = try check.open.alerts.flatMap { try $0.sources(in: records.index) }
            .flatMap(\.data.sensitivity.codes)
        return supply
    }
}
