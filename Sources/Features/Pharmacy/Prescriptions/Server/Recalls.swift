import CairnKit
import SupplyChain
import SupplyChainContract

extension Notice.Kind {
    /// For a pharmacist: the id of the MedicationDispense.
    static let dispenseRecalled = Notice.Kind(
        "dispense-recalled", headline: "A pack that your pharmacy dispensed has been recalled",
        aboutType: "MedicationDispense"
    ) { "a dispensed pack was recalled; contact the patient: /pharmacy/dispenses/\($0)" }

    /// For a pharmacist: the id of the MedicationDispense.
    static let dispenseUnfit = Notice.Kind(
        "dispense-unfit",
        headline: "A pack that your pharmacy dispensed was warm, stolen or on hold",
        aboutType: "MedicationDispense"
    ) { "a dispensed pack was not genuine; contact the patient: /pharmacy/dispenses/\($0)" }

    /// For a patient or a guardian: the id of the MedicationDispense.
    static let medicineRecalled = Notice.Kind(
        "medicine-recalled",
        headline: translatable("A medicine that you received has been recalled"),
        aboutType: "MedicationDispense"
    ) { _ in "a medicine that you received was recalled; contact your pharmacy" }
}

/// Tells pharmacists and patients of recalled packs. Only the pharmacy's MedicationDispense and
/// its copy in the patient's record know who got one.
struct Recalls: RecordNoticeSource {
    struct Affected: Sendable {
        let found: FoundRecord
        let atMs: UInt64
        /// Whether the caller is the patient, or acts for them.
        let isOwn: Bool
    }

    /// How long a recall stays in inboxes and on home pages.
    static let shownMs = Duration.days(180).ms

    /// The recalled dispenses that concern the reader's caller. Nothing is opened.
    static func affecting(_ reader: RecordReader, upTo nowMs: UInt64) throws -> [Affected] {
        let isPharmacist = reader.request.caller.holds(.pharmacist)
        guard isPharmacist || !reader.request.own.isEmpty else { return [] }
        var recalls = [WireLotRecall]()
        try reader.records.state.entries(prefix: StateKey.recallPrefix) { _, value in
            let recall = try Wire.decode(
                WireLotRecall.self, from: value, what: "recall", limitBytes: value.count)
            if recall.atMs + shownMs >= nowMs { recalls.append(recall) }
        }
        // A dispense may have packs of several recalled lots.
        var seen = Set<Identifier>()
        let scope = reader.forCounter().scope
        let here = try recalls.sorted { $0.atMs > $1.atMs }.flatMap { recall -> [Affected] in
            var query = DispenseRecord.query(
                DispenseRecord.lotSystem, [Hex.encode(recall.lot)], limit: .max)
            query.clauses.append(
                .token(parameter: "status", anyOf: [.anySystem(code: "completed")]))
            if !isPharmacist { query.clauses.append(.subject(anyOf: reader.request.own.sorted())) }
            return try reader.records.index.rows(query, in: scope).compactMap { found in
                let isOwn = reader.request.isOwn(found.data)
                guard isOwn || DispenseRecord.fill(of: found.row.fhirID) != nil,
                    seen.insert(found.row.record).inserted
                else { return nil }
                return Affected(found: found, atMs: recall.atMs, isOwn: isOwn)
            }
        }
        guard !reader.request.own.isEmpty else { return here }
        let own = IndexClause.subject(anyOf: reader.request.own.sorted())
        return try here
            + ForeignRecall.current([own], reader, nowMs: nowMs)
            .filter { found in !here.contains { $0.found.row == found.row } }
            .map { Affected(found: $0, atMs: UInt64(clamping: $0.row.lastUpdatedMs), isOwn: true) }
    }

    func notices(for reader: RecordReader, upTo nowMs: UInt64) throws -> [Notice] {
        let recalled = try Self.affecting(reader, upTo: nowMs).map {
            Notice(
                kind: $0.isOwn ? .medicineRecalled : .dispenseRecalled, atMs: $0.atMs,
                about: $0.found.row.fhirID)
        }
        guard reader.request.caller.holds(.pharmacist) else { return recalled }
        let unfit = try reader.access.services[UnfitDispenses.self].findings(upTo: nowMs)
        var fills: [Identifier: UInt64] = [:]
        for found in unfit {
            if let fill = found.fill { fills[fill] = max(fills[fill] ?? 0, found.atMs) }
        }
        guard !fills.isEmpty else { return recalled }
        let lots = Set(unfit.map { "\($0.lot)" })
        let query = DispenseRecord.query(DispenseRecord.lotSystem, Array(lots), limit: .max)
        let ids = try reader.records.index.rows(query, in: reader.forCounter().scope)
            .map(\.row.fhirID)
        return recalled
            + ids.compactMap { id in
                DispenseRecord.fill(of: id).flatMap { fills[$0] }
                    .map { Notice(kind: .dispenseUnfit, atMs: $0, about: id) }
            }
    }

    func address(of notice: Notice) -> String? {
        switch notice.kind {
        case .dispenseRecalled, .dispenseUnfit: "/pharmacy/dispenses/\(notice.about)"
        case .medicineRecalled: "/prescriptions"
        default: nil
        }
    }
}
