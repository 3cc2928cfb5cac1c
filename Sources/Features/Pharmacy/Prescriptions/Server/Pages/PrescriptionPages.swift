package import CairnKit
import Formulary
import PrescriptionsContract

extension PrescriptionsFeature: PageContributor {
    package static let assets = [
        "prescriptions.css": Asset.File(
            PackageResources.prescriptions_css, "text/css; charset=utf-8")
    ]

    package static func navigation(for caller: Caller, _ handlers: Handlers) -> [PageLink] {
        (caller.holds(.pharmacist) ? PrescriptionHandler.pharmacyLinks : [])
            + (holders.isDisjoint(with: caller.roles)
                ? [] : [PageLink(localized("Prescriptions"), "/prescriptions", .care)])
    }

    package static func content(_ slot: ContentSlot, _ call: Call, _ handlers: Handlers)
        async throws -> PageSection?
    {
        guard let caller = call.caller, caller.member == handlers.node.identity.member else {
            return nil
        }
        switch slot {
        case .home where caller.holds(.pharmacist):
            return try await PrescriptionHandler(RouteContext(handlers, call)).pharmacyHome()
        case .record(let stored, _)
        where stored.row.type == "MedicationRequest" && stored.sidecar.origin == nil:
            let isHolder = !holders.isDisjoint(with: caller.roles)
            guard isHolder || caller.holds(.pharmacist),
                try MedicationOrder(try stored.served()).quantity != nil
            else { return nil }
            let id = stored.row.fhirID
            let path = isHolder ? "/prescriptions/\(id)" : PrescriptionHandler.counterPath(id)
            return { $0.buttonRow(localized("Open the prescription"), path) }
        default: return nil
        }
    }
}

extension PrescriptionsFeature: ChartContributor {
    package static func actions(for patient: StoredVersion, _ context: RouteContext) throws
        -> [PatientAction]
    {
        let caller = try context.caller
        guard caller.member == context.node.identity.member, caller.holds(.practitioner),
            patient.sidecar.origin == nil,
            try !PrescriptionHandler(context).issuer.access.isDeceased(patient.row.record)
        else { return [] }
        let path = "/patients/\(patient.row.fhirID)?write=medicine"
        return [PatientAction(localized("Prescribe"), path, group: .medication, rank: 2)]
    }
}

extension PrescriptionsFeature {
    /// A warning for each recalled pack that the caller or their ward has received.
    package static func recalls(_ context: RouteContext) async throws -> [String] {
        try await PrescriptionHandler(context).recallAlerts()
    }
}

/// The pages of prescribers and patients.
extension PrescriptionHandler {
    func listPage() async throws -> Response {
        try parameters.requireOnly(["after", "copies"])
        let recalls = try await recallAlerts()
        let (items, gaps, next) = try await listed()
        let empty =
            caller.holds(.practitioner)
            ? localized(
                "You have no prescriptions yet. To write one, open a patient and choose Prescribe.")
            : localized(
                """
                When a doctor prescribes something for you, its code for the pharmacy appears \
                here.
                """
            )
        return await page(title: localized("Prescriptions")) { html in
            html.styleSheet("prescriptions.css")
            for alert in recalls + gaps { html.alert(alert) }
            html.worklist(items, empty: next.isEmpty ? empty : "")
            guard !next.isEmpty else { return }
            html.buttonRow(localized("Older prescriptions"), "?" + next.joined(separator: "&"))
        }
    }

    /// A page of this member's prescriptions and of the copied ones, with the query parameters of
    /// the next. A later page has a parameter for each of the two lists that has not ended.
    private func listed() async throws -> (items: [WorkItem], gaps: [String], next: [String]) {
        let after = try parameters.value("after")
        let copies = try parameters.value("copies")
        guard let start = Int(copies ?? "0"), start >= 0 else {
            throw NodeError(.badRequest, "the parameter copies must be a number from 0")
        }
        var page = (items: [WorkItem](), gaps: [String](), next: [String]())
        if after != nil || copies == nil {
            let (found, cursor) = try prescribed(after: after)
            page.items = try await items(found)
            if let cursor { page.next.append("after=" + SearchLinks.encoded(cursor)) }
        }
        if copies != nil || after == nil {
            let connected = try await connectedItems(from: start)
            page.items += connected.items
            page.gaps = connected.gaps
            if let next = connected.next { page.next.append("copies=\(next)") }
        }
        return page
    }

    /// A page of the prescriptions for and by the caller, the newest first.
    private func prescribed(after cursor: String?) throws -> ([FoundRecord], cursor: String?) {
        var kinds = [IndexClause.subject(anyOf: reader.request.own.sorted())]
        if caller.holds(.practitioner) {
            let named = try records.resources("Practitioner", ofPerson: caller.person)
            let own = named.map { ReferenceMatch(type: $0.type, id: $0.fhirID) }
            kinds = own.isEmpty ? [] : kinds + [.reference(parameter: "requester", anyOf: own)]
        }
        let query = IndexQuery(
            type: "MedicationRequest", clauses: kinds.isEmpty ? [] : [.anyOf(kinds)],
            sort: .lastUpdatedDescending, limit: Self.pageRowsMax, cursor: cursor)
        let page = try records.index.page([query], in: reader.scope)
        return (page.found, page.nextCursor)
    }

    /// Those that are this member's and have a quantity.
    private func items(_ found: [FoundRecord]) async throws -> [WorkItem] {
        var items = [WorkItem]()
        for (stored, _) in try await open(found) {
            let order = try MedicationOrder(try stored.served())
            guard order.quantity != nil, !order.json.isVoid,
                let source = try await issuer.source(stored.row.record),
                let entry = try await listedEntry(of: source)
            else { continue }
            let status = entry.status(atMs: ledger.nowMs)
            let details: [String?] = [
                reader.request.isOwn(source.found.data) ? nil : try await patientName(order),
                status.isDispensable
                    ? entry.left(in: order.unit)
                    : source.ending.map(translated),
                Local.day(stored.row.lastUpdatedMs),
            ]
            let referred = try await reader.forPeople().medicine(of: stored)
            let item = WorkItem(
                order.medicine ?? referred ?? localized("Medicine"),
                path: "/prescriptions/\(stored.row.fhirID)",
                detail: Local.joined(details.compactMap { $0 }, separator: " · "),
                badge: status.label(of: order))
            items.append(item)
        }
        return items
    }

    func patientName(_ order: MedicationOrder) async throws -> String? {
        guard let text = PatientCompartment.subject(of: order.json),
            case .relative("Patient", let id, _) = ReferenceTarget(text)
        else { return nil }
        do {
            return try await reader.read(type: "Patient", id: id).parsed()["name"]?.humanName
        } catch let error as NodeError where [.notFound, .gone, .forbidden].contains(error.code) {
            return nil
        }
    }

    fileprivate func recallAlerts() async throws -> [String] {
        let affected = try Recalls.affecting(reader, upTo: ledger.nowMs).filter(\.isOwn)
        return try await open(affected.map(\.found)).map { _, json in
            let medicine = json["medicationCodeableConcept"]?.concept ?? localized("a medicine")
            let recalled = try json.packs.filter(pharmacy.isRecalled)
            let lots = recalled.lotNumbers ?? json.packs.lotNumbers
            let pack = lots.map { localized("\(medicine) (lot \($0))") } ?? medicine
            let named = ForeignRecall.marks(json) ? nil : json.pharmacyName
            let contact = named ?? localized("your pharmacy")
            return localized(
                """
                Your pack of \(pack) has been recalled. Contact \(contact) today for advice and \
                a replacement.
                """
            )
        }
    }

    func prescriptionPage() async throws -> Response {
        try requireNoQuery()
        let values = call.head.method == .post ? try await FormValues(call) : nil
        if values == nil, let copy = try await connected(named: try call.resourceID(0)) {
            return try await connectedPage(copy)
        }
        let isDoctor = caller.holds(.practitioner)
        let stored = try await record(named: try call.resourceID(0))
        if isDoctor, let page = try await reviewPage(stored, values) { return page }
        let own = try await prescription(
            stored, rechecks: isDoctor,
            overriding: values?.override)
        let view = own.view
        let row = own.source.found.row
        let path = "/prescriptions/\(row.fhirID)"
        if values != nil, own.open == nil { return .saved(next: path) }
        let dispenses = try await open(
            DispenseRecord.query(
                DispenseRecord.prescriptionSystem, ["\(view.id)"], limit: .max)
        ).map(\.json)
        let overrides = try await overrides(of: own.source)
        let isOpen =
            !view.status.isOver
            || view.status == .dispensed && view.entry.unconfirmed > 0
        let token =
            isOpen && own.blocking == nil && !own.isWaiting && mayHoldToken(of: own.source.found)
            ? own.source.token.text : nil
        let paper = try await paper(for: own, token: token)
        let all = try isDoctor && companions(of: own.source).count > 1 ? path + "/sheet" : nil
        let departed = try ledger.state.departedName(of: view.issuer)
        return await page(title: view.medicine) { html in
            html.styleSheet("prescriptions.css")
            if let departed {
                html.alert(NodeError(left: departed, hint: Pharmacy.departedHint).sentences)
            }
            if isOpen, issuer.mustWait(row.record) || own.isWaiting { html.alert(Self.offline) }
            html.overrides(dispenses.flatMap(\.overrides))
            if isDoctor, isOpen, let report = own.report {
                html.safetyReport(report, with: overrides)
                if let open = own.open, !open.isFinal {
                    Form(
                        "", action: path + "/override", fields: open.fields,
                        button: localized("Override")
                    )
                    .write(&html, errors: values.map(open.errors) ?? [])
                }
            } else {
                html.overrides(overrides)
                if isOpen, own.blocking != nil { html.alert(Self.awaitsReview.sentences) }
            }
            paper.section(&html)
            html.element("div", [("class", "buttons")]) { html in
                if paper.isPrintable { html.printButton(localized("Print")) }
                if let all { html.linkButton(localized("Print prescriptions"), all) }
                guard isOpen, isDoctor else { return }
                html.postButton(localized("Cancel prescription"), action: path + "/cancel")
            }
            html.section(
                localized("Dispenses"), id: "dispenses",
                listing: dispenses.map {
                    let badge = ForeignRecall.marks($0) ? localized("Recalled") : nil
                    return $0.dispenseItem(path: nil, badge: badge)
                },
                empty: view.entry.dispensed == 0
                    ? localized("Nothing has been dispensed yet.")
                    : localized("The pharmacy's record goes to the prescriber and the patient."))
        }
    }

    /// A prescription's sheet, or else its terms and why it has none.
    private func paper(for own: Own, token: String?) async throws
        -> (section: PageSection, isPrintable: Bool)
    {
        let view = own.view
        guard let token else { return ({ $0.prescription(view) }, false) }
        if let obstacle = try obstacle(toPrinting: own) {
            let section: PageSection = { html in
                html.alert(localized("Not valid on paper: \(obstacle)"), style: "incomplete")
                html.prescription(view)
                html.prescriptionCode(token)
            }
            return (section, false)
        }
        let sheet = try await PrescriptionSheet(
            for: issuer.patient(of: own.source), isOwn: true, self)
        let medicine = PrescriptionSheet.Medicine(
            view: view, token: token, stored: own.source.stored)
        return ({ $0.prescription(medicine, on: sheet) }, true)
    }

    static var offline: String {
        localized(
            """
            No pharmacy can dispense this prescription until this site is online and has sent its \
            changes. Open this page again then for the code.
            """)
    }

    func cancelSubmit() async throws -> Response {
        _ = try await FormValues(call)
        let own = try await cancel(try call.resourceID(0))
        return .saved(next: "/prescriptions/\(own.source.found.row.fhirID)")
    }
}
