import CCatalogs
import FHIR
import Synchronization

/// The translations of one language, read from gettext's PO format.
final class Catalog: Sendable {
    /// One form for each message, or its plural forms, by `key`.
    let forms: [String: [String]]
    /// The translations that scripts use, as JSON.
    let scriptMessages: [UInt8]
    let storedPatterns: [StoredText]

    private static let loaded = Mutex<[Language: Catalog]>([:])

    /// The built-in catalogues of a language, which are read on first use.
    static func of(_ language: Language) -> Catalog {
        loaded.withLock { loaded in
            if let known = loaded[language] { return known }
            let text = cairn_catalogs(language.base.rawValue).map { String(cString: $0) }
            let catalog = Catalog(po: text ?? "", isMarked: language != language.base)
            loaded[language] = catalog
            return catalog
        }
    }

    /// As in gettext's MO format.
    static func key(_ id: String, context: String? = nil, plural: String? = nil) -> String {
        (context.map { $0 + "\u{4}" } ?? "") + id + (plural.map { "\0" + $0 } ?? "")
    }

    /// Leaves out entries that are fuzzy or lack a form. Of two for one message, the first counts.
    init(po: String, isMarked: Bool = false) {
        var forms = [String: [String]]()
        var scriptKeys = Set<String>()
        for entry in POEntry.all(in: po) {
            guard let id = entry["msgid"] else { continue }
            let key = Self.key(id, context: entry["msgctxt"], plural: entry["msgid_plural"])
            if entry.isInScript || StoredText.isTerm(key: key) { scriptKeys.insert(key) }
            let texts = entry.translations.map(Self.directed)
            guard !entry.isFuzzy, !texts.contains(""), forms[key] == nil else { continue }
            forms[key] = isMarked ? texts.map(Self.marked) : texts
        }
        var messages = JSONObject()
        for key in scriptKeys.sorted() { messages.add(key, forms[key]) }
        self.forms = forms
        scriptMessages = messages.bytes
        storedPatterns = StoredText.patterns(in: forms)
    }

    /// Adds a right-to-left mark where needed. A browser takes a text's direction from its first
    /// letter, which in an Arabic message may belong to a name in Latin script.
    private static func directed(_ text: String) -> String {
        let letters = text.unicodeScalars.lazy.filter(\.properties.isAlphabetic)
        let isArabic = text.unicodeScalars.contains { (0x600...0x6ff).contains($0.value) }
        return isArabic && letters.first?.isASCII != false ? "\u{200f}" + text : text
    }

    /// Inserted values stay outside the brackets, since they may be untranslated themselves.
    private static func marked(_ text: String) -> String {
        Template(text).parts.map { part in
            switch part {
            case .text(let text): "⟦\(text)⟧"
            case .value(let index): "{\(index)}"
            case .linkEdge: "<a>"
            }
        }.joined()
    }
}

extension Language {
    /// A script that gives `localized.js` its translations and their plural rule.
    package var messagesScript: [UInt8] {
        // Above 100, every rule repeats with the last two digits.
        let start = "globalThis.catalog = { plurals: \((0..<200).map(pluralForm)), messages: "
        return Array(start.utf8) + Catalog.of(self).scriptMessages + Array(" };".utf8)
    }
}
