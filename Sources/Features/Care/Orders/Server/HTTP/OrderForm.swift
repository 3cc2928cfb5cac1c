import CairnKit
import Terminology

/// /new-order/{id}: one order from a program, which the console writes in its panel.
extension OrderHandler {
    /// As long as a line of a form may be.
    private static let reasonCharactersMax = 500

    func orderForm() async throws -> Response {
        try requireNoQuery()
        let patient = try await reader.read(type: "Patient", id: call.argument(0))
        // A copy is destroyed when its share ends, and the order would then name nobody.
        guard patient.sidecar.origin == nil else {
            throw NodeError(
                .conflict, "another member registered this patient",
                hint: "register them here first")
        }
        let chart = "/patients/\(patient.row.fhirID)"
        guard call.head.method == .post else { return .redirect(chart + "?write=test") }
        let visit = try await reader.visitTime(of: patient.row, nowMs: nowMs)
        let form = Form(
            localized("Order a test or image"), action: "/new-order/\(patient.row.fhirID)",
            fields: visit.asking(before: fields(try Performers(node.people))),
            button: localized("Order", context: "verb"), cancel: chart)
        return try await answer(form: form) { values in
            let time = try visit.entryTime(values)
            let order = try await BasketOrder(values, for: patient.row, context)
            let banner = try await PatientBanner(patient, missing: [], reader)
            let warnings =
                banner.hasDied ? [localized("\(banner.name) has died. Check the patient.")] : []
            if let page = await confirmation(of: warnings, form, values) { return page }
            if !order.signingFields.isEmpty,
                let problem = Self.problem(withReason: values["reason"])
            {
                let isAsked = values["asked"] != nil
                return await page(
                    form: reasonForm(form, values, order), draft: isAsked ? values : nil,
                    errors: isAsked ? [FormError("reason", problem)] : [])
            }
            let entry = JSONObject.creating("ServiceRequest", try await order.request(at: time))
            let written = try await save([entry], values)
            return .saved(next: written.first?.row.map { "/orders/\($0.fhirID)" } ?? "/orders")
        }
    }

    func fields(_ performers: Performers) -> [Field] {
        let named = Set(catalogue.entries.flatMap { $0.performers ?? [] })
        let able =
            Department.allCases.flatMap { performers.of($0, among: members) }
            + performers.of(.laboratory, named: Array(named), among: members)
        let places = members.filter { member in able.contains { $0.id == member.id } }.map {
            ("\($0.id)", $0.id == reader.access.member ? localized("\($0.name) (here)") : $0.name)
        }
        let isObvious = places.count == 1 || able.contains { $0.id == reader.access.member }
        let priorities = [Priority.routine, .urgent, .stat].map {
            ($0.rawValue, translatedTerm($0.title))
        }
        return Field("test", localized("Test or image"), isRequired: true).typeAhead(.test) + [
            Field("other", "", .hidden),
            Field(
                "department", localized("Department"),
                .radio(Department.allCases.map { ($0.rawValue, translatedTerm($0.title)) })),
            Field(
                "indication", localized("Indication"), hint: localized("The performer sees this.")),
            Field(
                "priority", localized("Priority"), .radio(priorities), isRequired: true,
                initial: "routine"),
            Field(
                "performer", localized("Performed at"), .select(places), isRequired: true,
                hint: places.isEmpty
                    ? localized("No member has a laboratory technician or a radiographer.")
                    : localized(
                        "Another member receives the order and the patient's demographics."),
                initial: isObvious ? places[0].0 : ""),
        ]
    }

    /// The test that was chosen.
    struct Choice {
        let test: RequestedTest
        let department: Department
        let code: JSONObject
        var performers: [String]?
    }

    func choice(_ values: FormValues) throws -> Choice {
        // Clients may also send a department as `test`, with the name in `other`.
        let named = values["test"].flatMap(Department.init)
        guard let term = try node.terms.term(named == nil ? "test" : "other", .test, in: values)
        else {
            throw FormError("test", localized("Enter the name of the test or image."))
        }
        let code = term.system == Catalogue.loinc ? term.code : nil
        if let entry = code.flatMap(catalogue.entry(_:)) ?? catalogue.entry(named: term.display) {
            return Choice(
                test: RequestedTest(entry), department: entry.department,
                code: Catalogue.concept(entry.code, entry.name), performers: entry.performers)
        }
        guard let department = named ?? values["department"].flatMap(Department.init) else {
            throw FormError(
                "department",
                localized("This test is not in the catalogue. Choose who carries it out."))
        }
        let codings = term.code.map { [(system: term.system, code: $0)] } ?? []
        return Choice(
            test: RequestedTest(text: term.display, codings: codings, department),
            department: department, code: term.concept)
    }

    func performer(of choice: Choice, _ id: String?, _ performers: Performers) throws -> (
        id: Identifier, name: String
    ) {
        let able = performers.of(choice.department, named: choice.performers, among: members)
        if let chosen = able.first(where: { "\($0.id)" == id }) { return chosen }
        let names = (able.isEmpty ? choice.performers ?? [] : able.map(\.name))
            .joined(separator: " " + localized("or") + " ")
        let advice =
            !able.isEmpty
            ? localized("Choose \(names).")
            : names.isEmpty
                ? localized("No member does.")
                : localized("The catalogue names \(names), which is no member.")
        throw FormError(
            "performer", localized("This member does not perform \(choice.test.name). \(advice)"))
    }

    private static func problem(withReason reason: String?) -> String? {
        guard let reason else { return localized("Say why it must be repeated.") }
        let isLine = reason.unicodeScalars.allSatisfy { $0.value >= 0x20 }
        return isLine && reason.unicodeScalars.count <= reasonCharactersMax
            ? nil : localized("Use one line of at most \(reasonCharactersMax) characters.")
    }

    /// The second step: what there is already, and the order as it was typed, in hidden fields.
    private func reasonForm(_ first: Form, _ values: FormValues, _ order: BasketOrder) -> Form {
        var form = first
        form.button = localized("Order anyway")
        form.fields =
            first.fields.map { Field($0.name, "", .hidden, initial: values[$0.name] ?? "") } + [
                Field("confirmed", "", .hidden, initial: values["confirmed"] ?? ""),
                Field("asked", "", .hidden, initial: "yes"),
            ] + order.signingFields
        form.introduction = order.write
        return form
    }

    /// The results and orders that a test would repeat, and whether any may be missing.
    func earlier(_ repeats: RepeatCheck, _ test: RequestedTest, of patient: VersionRow)
        async throws -> PageSection
    {
        let gaps = try await gaps(about: patient.record).joined(separator: " ")
        var orders = [WorkItem]()
        for order in repeats.orders {
            orders.append(
                WorkItem(
                    order.title, path: order.path,
                    detail: "\(try await requesterLabel(of: order)) · \(age(order.orderedMs))",
                    badge: order.isOpen ? localized("On order") : localized("Completed")))
        }
        return { [self] html in
            if !gaps.isEmpty {
                html.paragraph(
                    localized("Earlier results may be missing. \(translated(gaps))"), style: "alert"
                )
            }
            guard !repeats.isEmpty else { return }
            html.styleSheet("orders.css")
            html.paragraph(
                repeats.results.isEmpty
                    ? localized("\(test.name) was already ordered")
                    : localized("\(test.name) was done recently"), style: "alert")
            for earlier in repeats.results {
                let source = name(ofMember: earlier.part.stored.sidecar.origin?.custodian)
                let status = localized("Status: \(translatedTerm(earlier.part.status)).")
                html.element("section", [("class", "result earlier")]) { html in
                    html.element("h3", "\(earlier.day), \(source)")
                    html.paragraph(
                        "\(ConsolePage.sentence(age(earlier.atMs))) \(status)", style: "quiet")
                    html.parts([earlier.part] + earlier.values, label: catalogue.label)
                }
            }
            guard !orders.isEmpty else { return }
            html.element("h3", localized("Earlier orders"))
            html.worklist(orders, empty: "")
        }
    }

    func request(
        _ choice: Choice, _ values: FormValues, _ patient: VersionRow,
        _ performer: (id: Identifier, name: String), _ reason: String?, at time: EntryTime
    ) async throws -> JSONObject {
        let category = choice.department.category
        let organization = try await organization(performer)
        return JSONObject([
            "status": "active", "intent": "order",
            "category": [JSONObject.concept(Catalogue.snomed, category.code, category.display)],
            "priority": values["priority"], "code": choice.code,
            "subject": JSONObject.reference(patient.reference),
            "encounter": time.encounter, "authoredOn": time.text,
            "requester": try await author(),
            "performer": [JSONObject.reference(organization, display: performer.name)],
            "reasonCode": values["indication"].map { [JSONObject(["text": $0])] },
            "note": reason.map { [JSONObject(["text": "Reason for the repeat: \($0)"])] },
        ])
    }

    /// The Organization that stands for a member, by which sharing knows where an order goes. The
    /// first order makes it.
    private func organization(_ member: (id: Identifier, name: String)) async throws -> String {
        let named = IndexClause.token(
            parameter: "identifier",
            anyOf: [.exact(system: Order.memberSystem, code: "\(member.id)")])
        if let known = try reader.find("Organization", [named, CopyMark.absent], limit: 1).first {
            return known.row.reference
        }
        let resource = JSONObject([
            "resourceType": "Organization", "name": member.name,
            "identifier": [JSONObject.identifier(Order.memberSystem, "\(member.id)")],
        ])
        let made = try await reader.records.create(
            type: "Organization", body: resource.bytes,
            ifNoneExist: "identifier=\(Order.memberSystem)|\(member.id)",
            WriteRequest(caller: caller, reader: reader))
        guard let row = made.row else {
            throw NodeError(
                .conflict, "the performer's Organization was deleted", hint: "try again")
        }
        return row.reference
    }
}
