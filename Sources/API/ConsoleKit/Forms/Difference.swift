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

    /// The elements that differ between two versions, which the reader has opened.
    static func details(from old: StoredVersion, to new: StoredVersion, for reader: RecordReader)
        throws -> [Detail]
    {
        let before = try old.parsed()
        let now = try new.parsed()
        var names = Set(memberNames(of: before) + memberNames(of: now)).subtracting(unshown)
        if try reader.hidesReasons(of: old) || reader.hidesReasons(of: new) {
            names.formIntersection(scheduling)
        }
        return names.sorted().compactMap { name -> Detail? in
            let exact = [before, now].map { resource in
                resource[name].map { words($0, isExact: true) }
            }
            guard exact[0] != exact[1] else { return nil }
            let plain = [before, now].map { words(for: name, in: $0) }
            let texts = plain[0] == plain[1] ? exact : plain
            let label = Reading.words(name.prefix(1).uppercased() + name.dropFirst())
            return Detail(label: translatedTerm(label), before: texts[0], now: texts[1])
        }
    }

    private static func memberNames(of object: JSONView) -> [String] {
        object.members.compactMap { $0.key.string }
    }

    private static func words(for name: String, in resource: JSONView) -> String? {
        if ["dosage", "dosageInstruction"].contains(name), let text = DosageText.shown(resource) {
            return text
        }
        return resource[name].map { words($0, isExact: false) }
    }

    /// - Parameter isExact: gives every member as it is stored, except for a file's content.
    private static func words(_ value: JSONView, isExact: Bool) -> String {
        switch value.kind {
        case .array:
            return value.elements.map { words($0, isExact: isExact) }.joined(separator: "; ")
        case .object:
            if !isExact, let text = summary(of: value) { return text }
            let names = memberNames(of: value).sorted().filter { name in
                isExact || !technical.contains(name)
            }
            return names.compactMap { name -> String? in
                guard let member = value[name] else { return nil }
                if name == "data" { return localized("\(member.rawBytes.count) characters") }
                let text = words(member, isExact: isExact)
                return isExact || names.count > 1 ? "\(Reading.words(name)): \(text)" : text
            }.joined(separator: ", ")
        default:
            let text = value.scalarText ?? ""
            let isDate = !isExact && text.contains("-") && FHIRTime.range(text) != nil
            return isDate ? Local.date(text) : text
        }
    }

    /// The text of a quantity, a concept, a reference or a note.
    private static func summary(of object: JSONView) -> String? {
        if object["value"]?.numberText != nil { return QuantityView(json: object).displayText }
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
