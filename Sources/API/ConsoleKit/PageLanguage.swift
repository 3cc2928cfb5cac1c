package import HTTPKit
package import HTTPTypes
package import Hummingbird
package import Identity
import LedgerCore
import Localization

/// The language in which a request is answered: the first of the reader's choice and their
/// `Accept-Language` in which the page exists.
package struct PageLanguage: Sendable {
    /// The reader's first preference, if the page that this task writes does not exist in it.
    @TaskLocal static var unavailable: Language?

    /// Set by the switcher, in `localized.js`.
    private static let cookie = SessionCookie(name: "cairn-language")

    private let shown: Language
    private let missing: Language?

    package init(_ head: HTTPRequest, traits: Endpoint.Traits, caller: Caller?) {
        let chosen = Self.cookie.value(head.headerFields, bytesMax: 8).flatMap(Language.init)
        let accepted = MediaRange.byPreference(head.headerFields[.acceptLanguage] ?? "")
            .map { Language(rawValue: String($0.prefix { $0 != "-" })) }
        let wanted = ([chosen] + accepted).compactMap(\.self)
        let available = Self.languages(traits, roles: caller?.roles ?? [])
        shown = wanted.first { available.contains($0.base) } ?? .english
        missing = wanted.first == shown ? nil : wanted.first
    }

    private static func languages(_ traits: Endpoint.Traits, roles: [Role]) -> [Language] {
        if traits.isDisjoint(with: [.translated, .translatedForPatients]) { return [.english] }
        if roles.allSatisfy({ $0 == .patient || $0 == .guardian }) { return Language.offered }
        let isClinical = roles.contains(where: Permissions.authors.contains)
        return isClinical && traits.contains(.translated) ? [.english, .spanish] : [.english]
    }

    /// Makes a response in this language, and says so in its headers.
    package func respond(_ body: () async throws -> Response) async rethrows -> Response {
        var response = try await Language.$current.withValue(shown) {
            try await Self.$unavailable.withValue(missing) { try await body() }
        }
        response.headers[.contentLanguage] = shown.base.rawValue
        response.vary(by: "Accept-Language, Cookie")
        return response
    }
}

extension HTML {
    /// Says that the page is model-translated, or that it does not exist in the reader's language.
    mutating func translationNotice() {
        if let wanted = PageLanguage.unavailable {
            let words = Language.$current.withValue(wanted) {
                localized("This page is not available in your language.")
            }
            element("p", [("class", "translation")] + wanted.attributes, words)
        }
        guard Language.current != .english else { return }
        element("p", [("class", "translation")]) {
            $0.localizedText(
                "Translated by an AI model, so it may contain mistakes. <a>Change language</a>",
                links: "#languages")
        }
    }

    mutating func languageSwitcher() {
        let current = (PageLanguage.unavailable ?? Language.current).base
        element("footer", [("id", "languages"), ("aria-label", localized("Language"))]) { html in
            for language in Language.offered {
                let state: [Attribute] = [
                    ("value", language.rawValue), ("aria-pressed", "\(language == current)"),
                ]
                html.element("button", state + language.attributes, language.name)
            }
        }
    }
}

extension Language {
    var attributes: [HTML.Attribute] {
        [("lang", base.rawValue), ("dir", isRightToLeft ? "rtl" : "ltr")]
    }
}
