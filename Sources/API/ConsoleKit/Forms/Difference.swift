import AccessPolicy
import ClinicalModel
import FHIR
import Localization
import RecordStore

/// How a record, or a form's initial values, differ from what a user saw, in words.
struct Difference: Sendable {
    /// One element or field.
    struct Detail: Sendable {
        let label: String
        let before: String?
        let now: String?
    }

    /// Who changed it, and when.
    var sentences: [String] = []
    var details: [Detail] = []

    /// Elements that change with every version, or repeat the others.
    private static let unshown: Set<String> = ["id", "meta", "text"]
    /// What a desk may see of a record whose reasons are hidden from it.
    private static let scheduling: Set<String> = [
        "end", "location", "participant", "period", "start", "status",
    ]
    /// Members that tell a person nothing, unless nothing else differs.
    private static let technical: Set<String> = ["id", "system", "url", "use"]
    /// The same for a participant, who is known by name.
    private static let participation: Set<String> = ["required", "type"]
    /// The parts of an extension that its label and its time already tell.
    private static let repeatedParts: Set<String> = ["day", "kind"]

    /// The elements that differ between two versions, which the reader has opened. Of a list, only
    /// the items that came or went are given.
    static func details(from old: StoredVersion, to new: StoredVersion, for reader: RecordReader)
        throws -> [Detail]
    {
        let before = try old.parsed()
        let now = try new.parsed()
        var names = Set(memberNames(of: before) + memberNames(of: now)).subtracting(unshown)
        if try reader.hidesReasons(of: old) || reader.hidesReasons(of: new) {
            names.formIntersection(scheduling)
        }
        var details = [Detail]()
        for name in names.sorted() {
            let removed = items(before.items(name), without: now.items(name))
            let added = items(now.items(name), without: before.items(name))
            let labels = Set((removed + added).map { heading(of: $0, in: name) })
            for label in labels.sorted() {
                let sides: [[JSONView]] = [removed, added].map { side in
                    side.filter { heading(of: $0, in: name) == label }
                }
                var texts: [String?] = sides.map { list($0, isExact: false) }
                if ["dosage", "dosageInstruction"].contains(name) {
                    texts[0] = DosageText.shown(before) ?? texts[0]
                    texts[1] = DosageText.shown(now) ?? texts[1]
                }
                if texts[0] == texts[1] { texts = sides.map { list($0, isExact: true) } }
                details.append(Detail(label: label, before: texts[0], now: texts[1]))
            }
        }
        return details
    }

    /// The items that have no equal among the others, whatever their order.
    private static func items(_ all: [JSONView], without others: [JSONView]) -> [JSONView] {
        var unmatched = [String: Int]()
        for other in others { unmatched[words(other, isExact: true), default: 0] += 1 }
        var remaining = [JSONView]()
        for item in all {
            let text = words(item, isExact: true)
            let count = unmatched[text] ?? 0
            if count == 0 { remaining.append(item) } else { unmatched[text] = count - 1 }
        }
        return remaining
    }

    /// An element's name. An extension is called by its kind, or else by the end of its URL.
    private static func heading(of item: JSONView, in element: String) -> String {
        var name = element
        if element == "extension" {
            let kind: String? = item.extensions("kind").first?["valueCode"]?.string
            let url: String = item["url"]?.string ?? element
            let end = url.split(whereSeparator: { $0 == "/" || $0 == ":" }).last
            name = (kind ?? end.map { String($0) } ?? element).replacing("-", with: " ")
        }
        return translatedTerm(Reading.words(name.prefix(1).uppercased() + name.dropFirst()))
    }

    private static func memberNames(of object: JSONView) -> [String] {
        object.members.compactMap { $0.key.string }
    }

    private static func list(_ values: [JSONView], isExact: Bool) -> String? {
        values.isEmpty ? nil : values.map { words($0, isExact: isExact) }.joined(separator: "; ")
    }

    /// - Parameter isExact: gives every member as it is stored, except for a file's content.
    private static func words(_ value: JSONView, isExact: Bool) -> String {
        switch value.kind {
        case .array:
            return value.elements.map { words($0, isExact: isExact) }.joined(separator: "; ")
        case .object:
            if !isExact, let text = summary(of: value) { return text }
            let isParticipant = value["actor"] != nil || value["individual"] != nil
            let omitted = isParticipant ? technical.union(participation) : technical
            let names = memberNames(of: value).sorted().filter { name in
                isExact || !omitted.contains(name)
            }
            let hasLabels = isExact || (names.count > 1 && !isParticipant)
            return names.compactMap { name -> String? in
                guard let member = value[name] else { return nil }
                if name == "data" { return localized("\(member.rawBytes.count) characters") }
                let text = words(member, isExact: isExact)
                return hasLabels ? "\(Reading.words(name)): \(text)" : text
            }.joined(separator: ", ")
        default:
            let text = value.scalarText ?? ""
            let isDate = !isExact && text.contains("-") && FHIRTime.range(text) != nil
            return isDate ? Local.date(text) : text
        }
    }

    /// The text of an amount, a quantity, a nested extension, a concept, a reference or a note.
    private static func summary(of object: JSONView) -> String? {
        if let amount = object["value"]?.numberText {
            if let currency = object["currency"]?.string { return "\(amount) \(currency)" }
            return QuantityView(json: object).displayText
        }
        if object["url"] != nil, object["extension"] != nil, memberNames(of: object).count == 2 {
            return object.items("extension")
                .filter { !repeatedParts.contains($0["url"]?.string ?? "") }
                .map { words($0, isExact: false) }.joined(separator: ", ")
        }
        if object["display"] == nil, let identifier = object["identifier"],
            identifier["system"]?.string == Records.personSystem,
            let person = identifier["value"]?.string
        {
            let start = String(person.prefix(8))
            return localized("Person \(start)")
        }
        return object["text"]?.filled ?? object["display"]?.filled
    }
}

extension Field {
    /// A value as the field shows it.
    func words(for value: String?) -> String? {
        switch kind {
        case .select(let options), .radio(let options), .checkboxes(let options):
            return options.first(where: { $0.value == value })?.label ?? value
        case .checkbox: return (value ?? "").isEmpty ? localized("no") : localized("yes")
        default: return value
        }
    }
}
