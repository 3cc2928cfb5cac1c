/// An English string literal that remembers where values were interpolated.
package struct LocalizedMessage: ExpressibleByStringInterpolation, StringInterpolationProtocol {
    fileprivate var english = ""
    /// In bytes of `english`.
    private var ranges: [Range<Int>] = []

    package init(stringLiteral text: String) { english = text }
    package init(stringInterpolation: LocalizedMessage) { self = stringInterpolation }
    package init(literalCapacity: Int, interpolationCount: Int) {}

    /// Adds words that are translated.
    package mutating func appendLiteral(_ text: String) { english += text }

    /// Adds a value, which is not translated.
    package mutating func appendInterpolation(_ value: some CustomStringConvertible) {
        let start = english.utf8.count
        english += value.description
        ranges.append(start..<english.utf8.count)
    }

    /// Its msgid, and the values of the placeholders.
    fileprivate var source: (id: String, values: [String]) {
        guard !ranges.isEmpty else { return (english, []) }
        var bytes = Array(english.utf8)
        let values = ranges.map { Local.isolated(String(decoding: bytes[$0], as: UTF8.self)) }
        for (index, range) in ranges.enumerated().reversed() {
            bytes.replaceSubrange(range, with: "{\(index)}".utf8)
        }
        return (String(decoding: bytes, as: UTF8.self), values)
    }

    /// The translation, cut at `<a>` and `</a>`: every second run is the text of a link.
    package func runs(context: String? = nil) -> [String] {
        let (id, values) = source
        return Template(localized(key: id, context: context)).filled(values)
    }
}

/// A message in the current language, or in English if it has no translation.
///
/// - Parameter context: tells apart two meanings of the same English words.
package func localized(_ message: LocalizedMessage, context: String? = nil) -> String {
    Language.current == .english ? message.english : message.runs(context: context).joined()
}

/// A message that depends on a count. Its translations have the placeholders of `plural`.
package func localized(
    _ singular: LocalizedMessage, plural: LocalizedMessage, count: some BinaryInteger
) -> String {
    let language = Language.current
    let english = (count == 1 ? singular : plural).english
    guard language != .english else { return english }
    let (id, values) = plural.source
    let forms = Catalog.of(language).forms[Catalog.key(singular.source.id, plural: id)]
    let form = forms?.dropFirst(language.pluralForm(UInt(clamping: count.magnitude))).first
    return form.map { Template($0).filled(values).joined() } ?? english
}

/// The translation of a text that was marked as `translatable`. Any other text is unchanged.
package func localized(key: String, context: String? = nil) -> String {
    let language = Language.current
    guard language != .english, !key.isEmpty else { return key }
    return Catalog.of(language).forms[Catalog.key(key, context: context)]?.first ?? key
}

/// Puts a literal into the catalogue and returns it in English, like `gettext_noop`: for constants
/// and stored text, which `localized(key:)` translates where they are shown.
package func translatable(_ text: String, context: String? = nil) -> String { text }
