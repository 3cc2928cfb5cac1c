import CairnKit
import PrescriptionsContract

/// The pharmacist's pages. Tokens travel in form bodies only.
extension PrescriptionHandler {
    /// Dispenses or prescriptions on the home page.
    private static let recentMax = 10

    static var pharmacyLinks: [PageLink] {
        [
            PageLink(localized("Dispense"), "/pharmacy"),
            PageLink(localized("Counted stock"), stockPath),
        ]
    }

    /// Where a pharmacist dispenses one of this member's prescriptions.
    static func counterPath(_ id: String) -> String { "/pharmacy?prescription=\(id)" }

    func pharmacyHome() async throws -> PageSection {
        let affected = try Recalls.affecting(reader, upTo: ledger.nowMs).map(\.found)
            .filter { $0.data.share == nil }
        var lookups = Self.recentMax
        let recalled = try await workPage(of: affected, "recalled") { found in
            guard let (stored, json) = try await open([found]).first else { return nil }
            // Only the prescriber's member has the name, and each lookup is a round trip.
            let redeemed = lookups > 0 ? try await prescription(ofDispense: stored.row) : nil
            lookups = redeemed == nil ? 0 : lookups - 1
            return json.dispenseItem(
                path: Self.path(ofDispense: stored), badge: "Recalled",
                patient: redeemed?.view.patientName)
        }
        let recent = try await recentDispenses()
        let waiting = try await worklist(size: Self.recentMax)
        return { html in
            html.section(
                "Recalls: patients to contact", id: "recalled-dispenses", listing: recalled)
            html.waiting(waiting.list, page: nil)
            html.section("Dispense a prescription", id: "dispense") { Self.scanForm.write(&$0) }
            html.section(
                "Recent dispenses", id: "dispenses", listing: recent,
                empty: "What your pharmacy dispenses appears here.")
        }
    }

    private static func path(ofDispense stored: StoredVersion) -> String {
        "/pharmacy/dispenses/\(stored.row.fhirID)"
    }

    private func recentDispenses() async throws -> WorkPage {
        let clauses: [IndexClause] = [
            .token(parameter: "identifier", anyOf: [.system(DispenseRecord.prescriptionSystem)]),
            CopyMark.absent,
        ]
        return try await workPage("dispenses", size: Self.recentMax) {
            try reader.find(DispenseRecord.type, clauses, sort: .lastUpdatedDescending, limit: $0)
        } line: { found in
            guard let id = DispenseRecord.fill(of: found.row.fhirID),
                let (stored, json) = try await open([found]).first
            else { return nil }
            let isUnconfirmed = try ledger.fill(id).map(ledger.isSettled) == false
            return json.dispenseItem(
                path: Self.path(ofDispense: stored),
                badge: isUnconfirmed ? localized("Not confirmed") : nil)
        }
    }

    /// `nil` if the prescriber's member does not supply it.
    private func prescription(ofDispense row: VersionRow) async throws -> Pharmacy.Redeemed? {
        guard let id = DispenseRecord.fill(of: row.fhirID), let fill = try ledger.fill(id),
            let memo = FillMemo(decrypting: fill.memo, of: id, records),
            let token = PrescriptionToken(bytes: [UInt8](memo.token)),
            try departedIssuer(of: fill) == nil
        else { return nil }
        return await FailureLog.attempt("fetching a dispense's prescription") {
            try await pharmacy.redeem(token, as: pharmacist(), version: memo.version, for: id)
        }
    }

    private func departedIssuer(of fill: WireFillState) throws -> String? {
        let entry = try Digest(fill.prescription).flatMap(ledger.entry)
        return try ledger.state.departedName(of: entry.flatMap { Identifier($0.member) })
    }

    /// Stands in for a dispense, and for its prescription, until the fill is final.
    func unconfirmedPage(_ id: Identifier, isUndone: Bool = false) async -> Response {
        let path = "/pharmacy/dispenses/\(DispenseRecord.id(of: id))"
        return await page(title: localized("Not confirmed"), status: .serviceUnavailable) { html in
            html.styleSheet("prescriptions.css")
            html.alert(localized("Do not hand anything over yet."))
            html.element(
                "p",
                localized(
                    """
                    This is recorded, but too few members of the network have confirmed it. Do not \
                    enter it again.
                    """))
            html.element("div", [("class", "buttons")]) { html in
                html.linkButton(localized("Check again"), path, isPrimary: true)
                if !isUndone { html.postButton(localized("Undo"), action: path + "/undo") }
            }
        }.because("too few members have confirmed the block")
    }

    func dispensePage() async throws -> Response {
        try requireNoQuery()
        let stored = try await reader.read(type: DispenseRecord.type, id: try call.resourceID(0))
        guard let id = DispenseRecord.fill(of: stored.row.fhirID), let fill = try ledger.fill(id)
        else { throw Pharmacy.unknownDispense }
        guard try ledger.isSettled(fill) else {
            return await unconfirmedPage(id, isUndone: fill.undoneMs != 0)
        }
        let json = try stored.parsed()
        let departed = try departedIssuer(of: fill)
        let redeemed = try await prescription(ofDispense: stored.row)
        let recalledMs = try pharmacy.recall(of: fill, json)
        let mayUndo = fill.undoneMs == 0 && ledger.nowMs <= fill.atMs + PrescriptionContract.undoMs
        let title = json["medicationCodeableConcept"]?.concept ?? localized("Dispense")
        let packs = try json.packs.map { try Self.cells($0, isRecalled: pharmacy.isRecalled($0)) }
        let product = json["medicationCodeableConcept"]?["text"]?.string
        let stock = try pharmacy.stock.line(of: product, drawnBy: id)
        let isUncounted =
            try mayUndo && stock == nil && packs.isEmpty && !pharmacy.stock.lines().isEmpty
        return await page(title: title) { html in
            html.styleSheet("prescriptions.css")
            if let recalledMs, fill.undoneMs == 0 {
                let day = Local.day(Int64(clamping: recalledMs))
                let name = redeemed?.view.patientName.map { ", \($0)" } ?? ""
                html.alert(
                    localized("This pack's lot was recalled on \(day). Contact the patient\(name).")
                )
            }
            let quantity = Amount(fill.quantity).shown(json.quantity("quantity")?.unitText)
            html.element(
                "p", [("class", "verdict"), ("id", "dispense-state")],
                fill.undoneMs == 0
                    ? localized("Dispensed: \(quantity)") : localized("Undone: \(quantity)"))
            if let redeemed { html.patientAndDose(redeemed.view) }
            html.overrides(json.overrides)
            for note in json.items("note").compactMap({ $0["text"]?.string }) {
                html.alert(translated(note), style: "incomplete")
            }
            html.prescriptionFacts([
                (localized("Prescribed"), redeemed?.view.medicine),
                (localized("Substituted because"), json.substitutionReason),
                (localized("When"), Local.minute(Int64(clamping: fill.atMs))),
                (localized("Pharmacist"), json["performer"]?.first?.reference("actor")?.display),
                (localized("Counted stock"), stock?.shown),
                (localized("Patient's phone"), recalledMs == nil ? nil : redeemed?.answer.phone),
            ])
            html.stockNotice(stock, isUncounted: isUncounted)
            if !packs.isEmpty { html.table(Self.packColumns, rows: packs) }
            html.element("div", [("class", "buttons")]) { html in
                html.linkButton(localized("Scan another"), "/pharmacy", isPrimary: true)
                guard mayUndo else { return }
                html.postButton(
                    localized("Undo"), action: "/pharmacy/dispenses/\(stored.row.fhirID)/undo")
            }
            html.section(localized("Prescription"), id: "prescription") { html in
                guard let redeemed else {
                    return html.paragraph(
                        departed.map { localized("\($0) has left the network.") }
                            ?? localized("The prescriber's member did not supply it."),
                        style: "quiet")
                }
                html.terms(redeemed.view)
                if fill.undoneMs == 0 {
                    html.adhesiveLabel(Self.label(json, quantity, redeemed.view))
                }
            }
        }
    }

    private static var packColumns: [String] {
        [localized("Serial number"), "GTIN", localized("Lot"), localized("Expiry")]
    }

    private static func cells(_ pack: PackLabel, isRecalled: Bool) -> [Cell] {
        [
            .text(pack.serial), .text(pack.gtin),
            .content { html in
                html.text(pack.lot + " ")
                if isRecalled { html.status(localized("Recalled"), isUrgent: true) }
            }, .text(pack.expiry.isEmpty ? nil : Local.date(pack.expiry)),
        ]
    }

    private static func label(_ dispense: JSONView, _ quantity: String, _ view: PrescriptionView)
        -> [String?]
    {
        let isSubstitute = dispense["substitution"]?["wasSubstituted"]?.bool == true
        let handedOverMs = dispense["whenHandedOver"]?.string.flatMap(Instant.parse)
        let handedOver = handedOverMs.map(Local.minute)
        return [
            view.patientName,
            "\(dispense["medicationCodeableConcept"]?.concept ?? view.medicine), \(quantity)",
            // "Two tablets" of another strength would be another dose.
            isSubstitute
                ? localized("Directions") + ": ________________"
                : Regimen(view.order.json).label(atMs: handedOverMs ?? .max),
            [dispense.pharmacyName, handedOver].compactMap(\.self).joined(separator: ", "),
        ]
    }

    func undoSubmit() async throws -> Response {
        _ = try await FormValues(call)
        guard let id = DispenseRecord.fill(of: try call.resourceID(0)) else {
            throw Pharmacy.unknownDispense
        }
        do { _ = try await pharmacy.undo(id, as: pharmacist()) } catch let error as NodeError
            where error.code == .notConfirmed
        {
            return await unconfirmedPage(id, isUndone: true)
        }
        return .saved(next: "/pharmacy/dispenses/\(DispenseRecord.id(of: id))")
    }
}

extension HTML {
    /// The worklist of this member's own prescriptions.
    ///
    /// - Parameter page: `nil` on the home page, which leaves out an empty list.
    mutating func waiting(_ list: PrescriptionAPI.Worklist, page: ListPage?) {
        guard !list.prescriptions.isEmpty || !list.complete || page != nil else { return }
        let items = list.prescriptions.map { line in
            let details = [
                line.medication, line.remaining.left(inSuppliesOf: line.quantity, line.unit),
                Local.day(Instant.parse(line.written) ?? 0),
            ]
            let id = String(line.prescription.trimmingPrefix("MedicationRequest/"))
            return WorkItem(
                line.patient ?? localized("Patient"), path: PrescriptionHandler.counterPath(id),
                detail: Local.joined(details, separator: " · "), badge: line.state.label,
                isUrgent: line.state == .onHold)
        }
        section(localized("Waiting prescriptions"), id: "waiting") { html in
            html.worklist(
                items, empty: localized("Open prescriptions written here appear in this list."))
            if let page {
                html.pager(page, at: "/pharmacy")
            } else if list.hasMore {
                html.buttonRow(localized("Show all \(list.total)"), "/pharmacy")
            }
            if !list.complete {
                html.alert(localized("Some prescriptions cannot be read, and may be missing."))
            }
            html.paragraph(
                localized(
                    "Prescriptions that you may not read are not listed, and need the token."),
                style: "quiet")
        }
    }
}

extension HTML {
    /// Says what a dispense leaves to do about the counted stock.
    fileprivate mutating func stockNotice(_ line: PrescriptionAPI.StockLine?, isUncounted: Bool) {
        if line?.needsCount == true {
            alert(localized("Count this product's stock again."), style: "incomplete")
        } else if isUncounted {
            alert(
                localized("No counted product has this name, so no stock was reduced."),
                style: "incomplete")
        }
    }
}
