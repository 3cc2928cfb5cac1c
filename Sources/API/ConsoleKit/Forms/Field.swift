import ClinicalModel
import FHIR
import FHIRPath
import Localization

/// One question of a form.
package struct Field: Sendable {
    /// One of the answers that a field offers.
    package typealias Option = (value: String, label: String)

    /// What it accepts.
    package enum Kind: Sendable {
        /// One line.
        case text
        /// Several lines.
        case lines
        /// A decimal number, with a point or a comma.
        case number(ClosedRange<Double>, unit: String = "")
        /// A whole number.
        case integer(ClosedRange<Int>, unit: String = "")
        /// A day, as FHIR writes it.
        case date
        /// A FHIR dateTime with the browser's offset. The initial value `now` is filled in there.
        case dateTime
        /// An https address.
        case url
        /// One option, from a drop-down list.
        case select([Option])
        /// One option, with all of them in view.
        case radio([Option])
        /// Any number of options.
        case checkboxes([Option])
        /// Yes or no.
        case checkbox
        /// An uploaded file.
        case file
        /// A value that the page passes on. The user can change it like any other.
        case hidden
    }

    /// A line may hold a title or an address.
    static let lineCharactersMax = 500
    /// About ten pages.
    static let linesCharactersMax = 20_000

    package let name: String
    package let label: String
    package let kind: Kind
    package var isRequired: Bool
    package var hint: String
    /// What a new form shows.
    package var initial: String

    package init(
        _ name: String, _ label: String, _ kind: Kind = .text, isRequired: Bool = false,
        hint: String = "", initial: String = ""
    ) {
        self.name = name
        self.label = label
        self.kind = kind
        self.isRequired = isRequired
        self.hint = hint
        self.initial = initial
    }

    /// The same field in one of several rows.
    package func prefixed(_ prefix: String) -> Field {
        Field(prefix + name, label, kind, isRequired: isRequired, hint: hint, initial: initial)
    }

    /// What is wrong with the values that were sent for it, as a sentence.
    package func problem(with values: [String]) -> String? {
        guard let value = values.first else {
            guard isRequired else { return nil }
            switch kind {
            case .select, .radio, .checkboxes: return localized("Choose an option.")
            case .checkbox: return localized("Tick this box to continue.")
            case .file: return localized("Choose a file that is not empty.")
            default: return localized("Fill in this field.")
            }
        }
        if case .checkboxes(let options) = kind { return Field.problem(values, among: options) }
        return values.count == 1 ? problem(with: value) : localized("Enter only one value.")
    }

    private func problem(with value: String) -> String? {
        switch kind {
        case .text, .hidden: return Field.problem(text: value, allowsLines: false)
        case .lines: return Field.problem(text: value, allowsLines: true)
        case .number(let range, let unit):
            if let ambiguity = DecimalText.ambiguity(value) { return ambiguity }
            if let number = ExactDecimal(typed: value), range.contains(number.double) { return nil }
            let bounds = [range.lowerBound, range.upperBound].map { bound in
                Int(exactly: bound).map { "\($0)" } ?? "\(bound)"
            }
            return localized(
                "Enter a number from \(bounds[0]) to \(bounds[1] + Field.after(unit)).")
        case .integer(let range, let unit):
            if let number = Int(value), range.contains(number) { return nil }
            let most = "\(range.upperBound)\(Field.after(unit))"
            return localized("Enter a whole number from \(range.lowerBound) to \(most).")
        case .date:
            let isDay = value.utf8.count == "2000-01-01".count && FHIRTime.range(value) != nil
            return isDay ? nil : localized("Enter a date such as 1980-05-17.")
        case .dateTime:
            let isComplete = value.wholeMatch(of: /[0-9-]{10}T[0-9:]{8}(Z|[+-][0-9:]{5})/) != nil
            return isComplete && FHIRTime.range(value) != nil
                ? nil : localized("Enter a date and a time.")
        case .url:
            return value.wholeMatch(of: /https:\/\/[A-Za-z0-9][!#-;=?-~]*/) == nil
                ? localized("Enter an address that starts with https://.")
                : Field.problem(text: value, allowsLines: false)
        case .select(let options), .radio(let options), .checkboxes(let options):
            return Field.problem([value], among: options)
        case .checkbox, .file: return nil
        }
    }

    private static func after(_ unit: String) -> String { unit.isEmpty ? "" : " \(unit)" }

    private static func problem(_ values: [String], among options: [Option]) -> String? {
        let isOffered = Set(values).isSubset(of: options.map(\.value))
        return isOffered && Set(values).count == values.count
            ? nil : localized("Choose a listed option.")
    }

    private static func problem(text: String, allowsLines: Bool) -> String? {
        let limit = allowsLines ? linesCharactersMax : lineCharactersMax
        guard text.unicodeScalars.count <= limit else {
            return localized("Use at most \(limit) characters.")
        }
        let allowed: [UInt8] = allowsLines ? [0x09, 0x0a] : [0x09]
        return text.utf8.contains { $0 < 0x20 && !allowed.contains($0) }
            ? localized("Remove the control characters.") : nil
    }
}

extension Field {
    /// The labelling rules read codes and titles, but neither a note's text nor a file.
    package static var sensitivity: Field {
        Field(
            "sensitivity", localized("Sensitive information"),
            .select([
                ("PSY", localized("Mental health")), ("SUD", localized("Substance use")),
                ("HIV", localized("HIV")),
                ("SEX", localized("Sexual and reproductive health")),
                ("GDIS", localized("Genetic findings")),
                ("SDV", localized("Abuse and violence")),
            ]), hint: localized("Sensitive records are left out of ordinary sharing."))
    }
}
