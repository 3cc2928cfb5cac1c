import ConsoleKit
import Localization
import NodeSupport

/// An error in the page's language. Services write English, which is looked up. If the catalogues
/// lack it, a general sentence comes first and the English follows.
struct ProblemText {
    let heading: String
    let advice: String?
    /// The sentences that have no translation.
    let english: String?

    init(_ error: NodeError) {
        var untranslated: [String] = []
        func sentence(_ text: String) -> String? {
            let words = Localization.translated(localized(key: text))
            if Language.current == .english || words != text { return ConsolePage.sentence(words) }
            untranslated.append(ConsolePage.sentence(text))
            return nil
        }
        heading = sentence(error.message) ?? Self.general(error.code)
        advice = error.hint.flatMap(sentence)
        english = untranslated.isEmpty ? nil : untranslated.joined(separator: " ")
    }

    private static func general(_ code: NodeError.Code) -> String {
        switch code {
        case .unauthorized: localized("You are not logged in.")
        case .forbidden: localized("You are not allowed to do this.")
        case .notFound: localized("This page or record was not found.")
        case .gone, .memberLeft: localized("This is no longer available.")
        case .conflict, .preconditionFailed:
            localized("This conflicts with what is already recorded. Reload the page and check.")
        case .busy, .unavailable, .halted, .storageFull:
            localized("The service is unavailable at the moment. Try again later.")
        case .damaged, .rolledBack: localized("Something went wrong. Tell your administrator.")
        default: localized("The request was not accepted.")
        }
    }
}

extension NodeError {
    /// The same error for a script to show, in the page's language.
    var inPageLanguage: NodeError {
        let text = ProblemText(self)
        let rest = [text.advice, text.english.map(Local.isolated)].compactMap(\.self)
        return NodeError(code, text.heading, hint: rest.isEmpty ? nil : rest.joined(separator: " "))
    }
}
