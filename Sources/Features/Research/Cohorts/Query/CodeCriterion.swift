import CairnKit
import Terminology

/// A resource type whose `code` the terminologies can suggest.
struct CodeCriterion {
    static let all = [
        CodeCriterion(
            name: "diagnosis", label: "Diagnosis codes", type: "Condition", kind: .diagnosis),
        CodeCriterion(
            name: "medication", label: "Prescribed drug codes", type: "MedicationRequest",
            kind: .medicine),
    ]

    /// Of its field in the form.
    let name, label: String
    let type: String
    let kind: TermKind

    /// Each costs a search of the terminologies.
    private static let namesMax = 8

    /// Whether a value is words, and not a code.
    static func isName(_ value: some StringProtocol) -> Bool {
        !value.contains("|")
            && value.split(separator: " ").contains {
                $0.count > 2 && !$0.contains(where: \.isNumber)
            }
    }

    /// Whether a value is ordinary words. A search may name local codes such as COPD or dm-type.
    static func isPlainName(_ value: some StringProtocol) -> Bool {
        isName(value)
            && value.split(separator: " ").allSatisfy { word in
                word.allSatisfy(\.isNumber)
                    || word.allSatisfy(\.isLetter) && word.dropFirst().allSatisfy(\.isLowercase)
            }
    }

    /// Whether a value is an ICD-10 code with `*`. Its subtypes begin with it, so no member needs
    /// the terminology.
    static func isCategory(_ value: some StringProtocol) -> Bool {
        String(value).wholeMatch(of: /[A-Z][0-9][0-9A-Z](\.[0-9A-Z]{1,4})?\*/) != nil
    }

    /// Refuses a `CODE*` that was not resolved: it would match nobody.
    static func requireSpeltOut(_ criterion: Criterion) throws {
        let values = criterion.parameters.filter { $0.name.hasPrefix("code") }
            .flatMap { $0.value.split(separator: ",") }
        guard !values.contains(where: { $0.hasSuffix("*") && !$0.contains("|") && !isCategory($0) })
        else {
            throw NodeError(
                .badRequest,
                "* works only with ICD-10 codes and in a cohort count's codes",
                hint: "list the codes, separated by commas")
        }
    }

    /// Spells out each `CODE*` of a search. Refuses a known name in place of a code, which would
    /// spend budget on counting nobody.
    static func resolved(_ text: String, _ terms: TermStore) throws -> String {
        let criteria = try Criterion.all(of: text)
        var text = text
        for field in all {
            let values = criteria.filter { $0.type == field.type }.flatMap(\.parameters)
                .filter { $0.name == "code" }.flatMap { $0.value.split(separator: ",") }
            for name in values.filter(isPlainName).prefix(namesMax) {
                guard let offer = try terms.offer(for: String(name), field.kind) else { continue }
                throw NodeError(
                    .badRequest, "\"\(name.prefix(40))\" is not a code; no budget was spent",
                    hint: "use \(offer); or give a local code as system|code")
            }
            for item in Set(values) where item.hasSuffix("*") && !item.contains("|") {
                var codes = try terms.codes(
                    for: String(item), field.kind, atMost: SearchCriterion.termsMax)
                // The listed codes are for members that do not know the prefix yet.
                if isCategory(item) { codes.append(String(item)) }
                text.replace(/([=,] *)([\w.]+)(?:\*|%2[Aa])/) {
                    $0.2 == item.dropLast() ? $0.1 + codes.joined(separator: ",") : $0.0
                }
            }
        }
        return text
    }
}
