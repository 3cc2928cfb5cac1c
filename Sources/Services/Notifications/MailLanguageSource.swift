package import LedgerCore

/// A service that knows in which language a person reads mail.
package protocol MailLanguageSource: Sendable {
    /// The tag of a language that Cairn has, such as `es`; `nil` if the person has chosen none.
    func mailLanguage(of person: Identifier) async throws -> String?
}
