import CairnKit
import Formulary

/// The site's vaccines, their courses and its own products: one PlanDefinition with an action for
/// each. A product's action has one below it for each part.
struct VaccineSchedule {
    /// Each course as it was typed.
    var courses: [(vaccine: Vaccine, text: String)] = []
    /// Each product with the names of the vaccines in it.
    var products: [(name: String, parts: [String])] = []

    static let path = "/care/vaccine-schedule"
    private static let id = "vaccine-schedule"

    init() {}

    init(_ care: CareReader) async throws {
        guard try care.reader.referenced(type: "PlanDefinition", id: Self.id) != nil else { return }
        for action in try await care.read("PlanDefinition", Self.id).json.items("action") {
            let code = action["code"]?.code
            let name = action["title"]?.filled ?? code ?? ""
            if let text = action["description"]?.filled {
                courses.append(
                    (Vaccine.known.first { $0.code == code } ?? Vaccine(nil, name), text))
            } else {
                products.append((name, action.items("action").compactMap { $0["title"]?.filled }))
            }
        }
    }

    /// The transaction entry that stores it.
    var entry: JSONObject {
        let vaccines = courses.map { vaccine, text in
            JSONObject([
                "title": vaccine.name, "description": text,
                "code": vaccine.code.map { [JSONObject.concept(Vaccine.cvx, $0)] },
            ])
        }
        let combinations = products.map { name, parts in
            JSONObject(["title": name, "action": parts.map { JSONObject(["title": $0]) }])
        }
        return .putting(
            "PlanDefinition", id: Self.id,
            JSONObject([
                "title": "Vaccine schedule", "status": "active", "action": vaccines + combinations,
            ]))
    }

    var added: [Vaccine] { courses.map(\.vaccine).filter { $0.code == nil } }
    /// The names of the vaccines and products that the site added.
    var addedNames: [String] { added.map(\.name) + products.map(\.name) }

    func vaccine(named name: String) -> Vaccine? {
        (Vaccine.known + added).first { $0.name.isSame(name) || $0.shownName.isSame(name) }
    }

    /// The `Vaccine.key`s that a dose contains, by its CVX codes and by the site's names. Empty if
    /// it is not recognised.
    func keys(codes: [String], title: String) -> Set<String> {
        var keys = Set(codes.map { $0.count == 1 ? "0" + $0 : $0 })
        for name in title.split(separator: " · ").map(String.init) {
            let parts = products.first { $0.name.isSame(name) }?.parts ?? []
            keys.formUnion(parts.compactMap { vaccine(named: $0)?.key })
            keys.formUnion(added.filter { $0.name.isSame(name) }.map(\.key))
            if codes.isEmpty, let known = Vaccine.offered.first(where: { $0.label.isSame(name) }) {
                keys.insert(known.value)
            }
        }
        let isKnown = (Vaccine.known + added).contains {
            !$0.products.isDisjoint(with: keys) || $0.isBoosted(by: keys)
        }
        return isKnown ? keys : []
    }
}

extension String {
    fileprivate func isSame(_ other: String) -> Bool { lowercased() == other.lowercased() }
}

/// Lets a doctor adopt and edit the site's schedule.
struct VaccineSchedulePage: CareHandler {
    let care: CareReader

    private static let example =
        "6 weeks from 6 weeks, 10 weeks gap 4 weeks, booster 12-23 months, until 5 years"
    private static let vaccineExample = "Malaria = 5 months, 6 months, 7 months, 18 months"
    private static let productExample = "Pentavac = DTP + Hepatitis B + Hib"

    /// GET and POST /care/vaccine-schedule. With `starter`, the form is filled in with WHO's.
    func schedulePage() async throws -> Response {
        try parameters.requireOnly(["starter"])
        let isStarter = try parameters.value("starter") != nil
        let stored = try await VaccineSchedule(care)
        let form = Form(
            localized("Vaccine schedule"), action: call.path,
            fields: fields(stored, isStarter: isStarter), cancel: "/care/recalls"
        ) { html in
            html.paragraph(
                localized(
                    """
                    Enter each dose's age in English, then any minimum age (from) and minimum \
                    interval (gap): “\(Self.example)”. Leave a vaccine empty if you do not give it.
                    """), style: "lead")
            guard isStarter else {
                return html.buttonRow(
                    localized("Fill in WHO's routine schedule"), call.path + "?starter=who")
            }
            html.paragraph(
                localized(
                    """
                    This starter is model-written from WHO's tables. Check it against your \
                    national schedule. Nothing changes until you save.
                    """), style: "alert")
        }
        return try await answer(form: form) { values in
            try await save([try schedule(values).entry], values)
            return .saved(next: "/care/recalls")
        }
    }

    private func fields(_ stored: VaccineSchedule, isStarter: Bool) -> [Field] {
        let added = stored.courses.filter { $0.vaccine.code == nil }.map {
            "\($0.vaccine.name) = \($0.text)"
        }
        let products = stored.products.map { "\($0.name) = \($0.parts.joined(separator: " + "))" }
        return Vaccine.known.map { vaccine in
            let own = stored.courses.first { $0.vaccine.code == vaccine.code }?.text
            let text = (isStarter ? vaccine.starter : nil) ?? own ?? ""
            return Field("cvx" + vaccine.key, vaccine.shownName, initial: text)
        } + [
            Field(
                "vaccines", localized("Other vaccines"), .lines,
                hint: localized("One on each line, such as “\(Self.vaccineExample)”."),
                initial: added.joined(separator: "\n")),
            Field(
                "products", localized("Brands and combinations"), .lines,
                hint: localized("One on each line, such as “\(Self.productExample)”."),
                initial: products.joined(separator: "\n")),
        ]
    }

    private func schedule(_ values: FormValues) throws -> VaccineSchedule {
        var schedule = VaccineSchedule()
        func add(_ vaccine: Vaccine, _ text: String, field: String) throws {
            guard VaccineCourse(text) != nil else {
                throw FormError(
                    field,
                    localized("“\(text)” cannot be read. Enter rising ages: “\(Self.example)”."))
            }
            schedule.courses.append((vaccine, text))
        }
        func trimmed(_ text: Substring) -> String {
            text.split(whereSeparator: \.isWhitespace).joined(separator: " ")
        }
        func sides(_ line: Substring, _ field: String, _ example: String) throws -> [String] {
            let sides = line.split(separator: "=").map(trimmed)
            guard sides.count == 2, !sides.contains(""), !sides[0].contains("·"),
                Int(sides[0]) == nil
            else {
                throw FormError(field, localized("Write “\(String(line))” like “\(example)”."))
            }
            guard schedule.vaccine(named: sides[0]) == nil,
                !schedule.addedNames.contains(where: sides[0].isSame)
            else { throw FormError(field, localized("“\(sides[0])” is already on this page.")) }
            return sides
        }
        func lines(_ field: String) -> [Substring] {
            (values[field] ?? "").split(separator: "\n").filter { !trimmed($0).isEmpty }
        }
        for vaccine in Vaccine.known {
            let field = "cvx" + vaccine.key
            if let text = values[field] { try add(vaccine, text, field: field) }
        }
        for line in lines("vaccines") {
            let pair = try sides(line, "vaccines", Self.vaccineExample)
            try add(Vaccine(nil, pair[0]), pair[1], field: "vaccines")
        }
        for line in lines("products") {
            let pair = try sides(line, "products", Self.productExample)
            let parts = try pair[1].split(separator: "+", omittingEmptySubsequences: false).map {
                let name = trimmed($0)
                guard let vaccine = schedule.vaccine(named: name) else {
                    throw FormError("products", localized("“\(name)” is no vaccine on this page."))
                }
                return vaccine.name
            }
            schedule.products.append((pair[0], parts))
        }
        return schedule
    }
}
