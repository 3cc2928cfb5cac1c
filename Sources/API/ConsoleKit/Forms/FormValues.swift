import ClinicalModel
import FHIR
package import FHIRPath
package import HTTPKit
import HTTPTypes
import LedgerCore
import Localization
import NodeSupport

/// What was typed into a form, without surrounding white space. An empty field has no value.
package struct FormValues: Sendable {
    /// An uploaded file. The browser's name and type for it are the user's text.
    package struct File: Sendable {
        package let name: String
        package let mediaType: String
        package let bytes: [UInt8]
    }

    /// Enough for a scanned letter. The file API takes larger ones.
    package static let fileBytesMax = 16 * 1024 * 1024
    /// Several long texts in a script whose characters take nine bytes when encoded.
    private static let textBytesMax = 512 * 1024
    /// Far more than a query has: a browser sends every empty row, and a field for each price.
    private static let fieldsMax = 5_000
    static let mediaType = "application/x-www-form-urlencoded"
    /// The hidden field that identifies one instance of a form.
    static let keyName = "form-key"

    package private(set) var values: [String: [String]] = [:]

    /// What a new form shows.
    package init(initial fields: [Field]) {
        for field in fields where !field.initial.isEmpty { values[field.name] = [field.initial] }
    }

    /// Values by the names of their fields.
    package init(_ values: [String: [String]]) { self.values = values }

    /// Reads the body of a POST, without validating it.
    package init(_ call: Call, takesFile: Bool = false) async throws {
        if let known = FormRequest.current?.values {
            values = known.values
            return
        }
        guard !call.body.isAnnounced || Self.isForm(call) else {
            throw NodeError(
                .unsupportedMediaType, "a form requires a form-encoded body",
                hint: "send Content-Type: \(Self.mediaType)")
        }
        let limit = Self.textBytesMax + (takesFile ? Self.fileBytesMax / 3 * 4 : 0)
        let pairs = try await call.body.collect(limitBytes: limit) { body in
            guard let pairs = String(validating: body, as: UTF8.self).flatMap(Self.pairs) else {
                throw NodeError(.badRequest, "the form is not URL-encoded UTF-8, or is too long")
            }
            return pairs
        }
        for (name, value) in pairs {
            let value = Self.trimmed(value)
            if !value.isEmpty { values[name, default: []].append(value) }
        }
        let token = values.removeValue(forKey: Seen.fieldName)?.first
        let seen = try token.map { try Seen(token: $0) }
        FormRequest.current?.receive(self, seen: seen)
    }

    /// Whether a request has a form of a size that every route takes.
    static func isText(_ call: Call) -> Bool {
        isForm(call) && (call.body.announcedBytes ?? Int.max) <= textBytesMax
    }

    private static func isForm(_ call: Call) -> Bool {
        call.header(.contentType).flatMap { MediaRange.list($0).first }?.type == mediaType
    }

    private static func pairs(_ text: String) -> [(name: String, value: String)]? {
        let parts = text.split(separator: "&", maxSplits: fieldsMax)
        guard parts.count <= fieldsMax else { return nil }
        return try? parts.flatMap { try QueryString.pairs(String($0)) }
    }

    static func trimmed(_ text: String) -> String {
        var text = text.drop(while: \.isWhitespace)
        while text.last?.isWhitespace == true { text.removeLast() }
        return String(decoding: text.utf8.filter { $0 != 0x0d }, as: UTF8.self)
    }

    /// The same values, with ASCII digits in the numeric fields.
    package func withASCIIDigits(in fields: [Field]) -> FormValues {
        var values = values
        for field in fields {
            switch field.kind {
            case .number, .integer: values[field.name] = values[field.name]?.map(Local.asciiDigits)
            default: break
            }
        }
        return FormValues(values)
    }

    /// The values of `Field.prefixed` fields, under their own names.
    package func within(_ prefix: String) -> FormValues {
        let own = values.filter { $0.key.hasPrefix(prefix) }.map {
            (String($0.dropFirst(prefix.count)), $1)
        }
        return FormValues(Dictionary(own) { $1 })
    }

    /// The value of a field.
    package subscript(name: String) -> String? { values[name]?.first }

    /// The ticked options of a field.
    package func list(_ name: String) -> [String] { values[name] ?? [] }

    /// The value of a numeric field.
    package func number(_ name: String) -> ExactDecimal? {
        self[name].flatMap(ExactDecimal.init(typed:))
    }

    /// The value of a file field, which the page's script sends in base64url.
    package func file(_ name: String) -> File? {
        guard let bytes = self[name].flatMap(Base64.decodeURL) else { return nil }
        let title = (self["\(name).name"] ?? "").unicodeScalars.filter { $0.value >= 0x20 }
        let type = self["\(name).type"]?.wholeMatch(of: /[a-z]{1,20}\/[a-z0-9.+-]{1,100}/)
        return File(
            name: String(String.UnicodeScalarView(title.prefix(Field.lineCharactersMax))),
            mediaType: type.map { String($0.output) } ?? "application/octet-stream", bytes: bytes)
    }

    /// The same for every submission of one form instance, so that a repeat writes nothing.
    package var idempotencyKey: String? {
        self[Self.keyName].flatMap { Identifier(hex: $0) }.map { "form-\($0)" }
    }

    /// What is wrong with the values of some fields.
    package func errors(in fields: [Field]) -> [FormError] {
        fields.compactMap { field in
            if case .file = field.kind, self[field.name] != nil, file(field.name) == nil {
                return FormError(
                    field.name, localized("The file could not be read. Choose it again."))
            }
            return field.problem(with: list(field.name)).map { FormError(field.name, $0) }
        }
    }
}

/// Sends a form back with what was typed.
package struct FormError: Error {
    /// The name of the field at fault; `nil` for the whole form.
    let field: String?
    /// A sentence.
    let message: String

    package init(_ field: String?, _ message: String) {
        self.field = field
        self.message = message
    }
}

extension FormError {
    /// The same for a `Field.prefixed` field.
    package func prefixed(_ prefix: String) -> FormError {
        FormError(field.map { prefix + $0 }, message)
    }

    /// Its message, for a response that is no form.
    package var sentence: String { message }

    /// Whether it objects to something that was typed, and not to an omission.
    package func concernsValue(in values: FormValues) -> Bool {
        field.flatMap { values[$0] } != nil
    }
}
