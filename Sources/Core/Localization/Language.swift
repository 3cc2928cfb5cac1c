/// A language of the console's pages. The raw value is its BCP 47 tag.
package enum Language: String, CaseIterable, Sendable {
    case english = "en"
    case spanish = "es"
    case hindi = "hi"
    case arabic = "ar"
    /// Pseudo-locales: translations stand in ⟦brackets⟧, which shows the text that has none.
    case markedSpanish = "es-XA"
    case markedArabic = "ar-XA"

    /// The language of the page that this task writes. Everything else is in English.
    @TaskLocal package static var current = Language.english

    /// Those that a person can choose.
    package static let offered = allCases.filter { $0 == $0.base }

    /// The language itself, or the one that a pseudo-locale marks.
    package var base: Language {
        switch self {
        case .markedSpanish: .spanish
        case .markedArabic: .arabic
        default: self
        }
    }

    /// What its speakers call it.
    package var name: String {
        switch self {
        case .english: "English"
        case .spanish, .markedSpanish: "Español"
        case .hindi: "हिन्दी"
        case .arabic, .markedArabic: "العربية"
        }
    }

    /// Whether its script runs from right to left.
    package var isRightToLeft: Bool { base == .arabic }

    /// Whether it writes 36.6 as 36,6.
    package var hasDecimalComma: Bool { base == .spanish }

    /// The index of the plural form for a count, as in its catalogues' `Plural-Forms`.
    func pluralForm(_ count: UInt) -> Int {
        switch self {
        case .english, .spanish, .markedSpanish: count == 1 ? 0 : 1
        case .hindi: count > 1 ? 1 : 0
        case .arabic, .markedArabic:
            count < 3 ? Int(count) : count % 100 < 3 ? 5 : count % 100 <= 10 ? 3 : 4
        }
    }
}

/// Runs `body` in English: for text that is stored, signed or sent while a page is written.
package func inEnglish<Value>(_ body: () throws -> Value) rethrows -> Value {
    try Language.$current.withValue(.english, operation: body)
}
