import CairnKit

/// Two Patients side by side, and what can be decided about them.
private struct ReviewPage {
    let one: ShownPatient
    let other: ShownPatient
    let comparison: Comparison
    let basis: LinkBasis?
    let isApart: Bool

    private var areLocal: Bool { !one.patient.isCopy && !other.patient.isCopy }
    private var isMerged: Bool {
        one.patient.registration.replacedBy.contains(other.id)
            || other.patient.registration.replacedBy.contains(one.id)
    }

    func write(_ html: inout HTML) {
        html.styleSheet("identity.css")
        let state = isMerged ? "Merged" : basis?.words
        html.element(
            "p", [("class", "lead"), ("id", "link-state")],
            (state ?? (isApart ? "Marked as different people" : comparison.verdict)) + ".")
        if comparison.mayBeTwins, state == nil, !isApart {
            html.paragraph(
                "Twins share a family name, a birth date and an address. Check an identity "
                    + "document, or ask the patient, before you link these records.", style: "alert"
            )
        }
        table(&html)
        actions(&html)
    }

    private func table(_ html: inout HTML) {
        html.element("table", [("class", "pair")]) { html in
            html.element("thead") { html in
                html.element("tr") { html in
                    html.element("td", "")
                    for (letter, patient) in [("A", one), ("B", other)] {
                        html.element("th", [("scope", "col")]) { html in
                            html.link("Record \(letter)", "/patients/\(patient.id)")
                            html.element("div", [("class", "quiet")], patient.member)
                        }
                    }
                }
            }
            html.element("tbody") { rows(&$0) }
        }
    }

    private func rows(_ html: inout HTML) {
        func names(_ patient: ShownPatient, _ part: String) -> [String] {
            patient.resource.items("name").map {
                $0.strings(part).joined(separator: " ")
            }
        }
        let swapped = comparison.isSwapped ? "Swapped" : nil
        row(&html, "Family name", swapped ?? comparison.family.words) { names($0, "family") }
        row(&html, "Given names", swapped ?? comparison.given.words) { names($0, "given") }
        row(&html, "Name") { names($0, "text") }
        row(&html, "Birth date", comparison.birth.words) { [$0.birthDateInWords ?? ""] }
        row(&html, "Gender", comparison.gender.words) { [$0.resource["gender"]?.string ?? ""] }
        row(&html, "Multiple birth") {
            let demographics = $0.patient.registration.demographics
            let order = demographics.birthOrder.map { ", number \($0)" } ?? ""
            return demographics.isMultipleBirth ? ["Yes" + order] : []
        }
        row(&html, "National identifier", comparison.national.words) {
            $0.identifiers(national: true)
        }
        row(&html, "Address", comparison.street.words) { $0.addresses }
        row(&html, "Phone and email", comparison.contact.words) {
            $0.resource.items("telecom").compactMap { $0["value"]?.string }
        }
        row(&html, "Other identifiers") { $0.identifiers(national: false) }
    }

    private func row(
        _ html: inout HTML, _ label: String, _ difference: String? = nil,
        values: (ShownPatient) -> [String]
    ) {
        let sides = [one, other].map { values($0).filter { !$0.isEmpty } }
        guard sides.contains(where: { !$0.isEmpty }) else { return }
        html.element("tr", difference == nil ? [] : [("class", "differs")]) { html in
            html.element("th", [("scope", "row")]) { html in
                html.text(label + " ")
                if let difference { html.element("span", [("class", "badge")], difference) }
            }
            for side in sides {
                html.element("td") { html in
                    for value in side { html.element("div", value) }
                    if side.isEmpty { html.element("span", [("class", "quiet")], "Not recorded") }
                }
            }
        }
    }

    private func actions(_ html: inout HTML) {
        let isQueued = basis == nil && !isApart
        func button(_ label: String, _ action: LinkAction, _ ids: String, isPrimary: Bool = false) {
            html.postButton(
                label, action: "/identity/\(ids)",
                values: ["action": action.rawValue, "next": isQueued ? "queue" : "pair"],
                isPrimary: isPrimary)
        }
        let forward = "\(one.id)/\(other.id)"
        let backward = "\(other.id)/\(one.id)"
        let mayMerge = areLocal && !one.patient.isReplaced && !other.patient.isReplaced
        let isLikely = isQueued && !comparison.mayBeTwins && comparison.grade != nil
        html.raw(#"<div class="buttons">"#)
        if mayMerge {
            button("Merge and keep A", .merge, backward, isPrimary: isLikely)
            button("Merge and keep B", .merge, forward)
        } else if basis == nil {
            button("Link as the same person", .link, forward, isPrimary: isLikely)
        }
        if !isApart {
            button(
                isMerged ? "Undo merge" : basis == nil ? "Different people" : "Unlink", .unlink,
                forward)
        }
        html.link("Review queue", "/identity")
        html.raw("</div>")
        html.paragraph(
            "No entry is moved or deleted, and you can reverse your decision under Linked records "
                + "on the patient’s page.", style: "quiet")
    }
}

extension IdentityHandler {
    func reviewPage() async throws -> Response {
        let reader = try reader
        let one = try await reader.patients.show(patient: call.argument(0))
        let other = try await reader.patients.show(patient: call.argument(1))
        let first = one.patient.record
        let second = other.patient.record
        guard first != second else { return Response.redirect("/identity/\(one.id)") }
        let around = try reader.access.links.neighbourhood(of: [first, second])
        let graph = around.graph
        let review = ReviewPage(
            one: one, other: other, comparison: one.patient.compared(with: other.patient),
            basis: around.basis(between: first, and: second),
            isApart: graph.separates(graph.person(of: first), from: graph.person(of: second)))
        return await page(title: "Compare records", review.write)
    }

    func submitReview() async throws -> Response {
        let values = try await FormValues(call)
        guard let action = values["action"].flatMap(LinkAction.init) else {
            throw NodeError(.badRequest, "action must be link, merge or unlink")
        }
        let id = call.argument(0)
        let other = call.argument(1)
        let reader = try reader
        let first = try await reader.read(type: "Patient", id: id)
        let second = try await reader.read(type: "Patient", id: other)
        try await requireSeen([first.row, second.row], values)
        try await LinkEditor(reader: reader).perform(action, id, other)
        return Response.saved(
            next: values["next"] == "queue" ? "/identity" : "/identity/\(id)/\(other)")
    }
}

extension Agreement {
    /// `nil` where there is nothing to point out.
    fileprivate var words: String? {
        switch self {
        case .same, .missing: nil
        case .close, .partial: "Similar"
        case .different: "Different"
        }
    }
}

extension ShownPatient {
    fileprivate func identifiers(national: Bool) -> [String] {
        let systems = patient.registration.demographics.numbers.filter(\.isNational).map(\.system)
        return resource.identifiers.filter {
            let system = $0.system ?? ""
            return system != Records.personSystem && systems.contains(system) == national
        }.compactMap(\.value)
    }
}
