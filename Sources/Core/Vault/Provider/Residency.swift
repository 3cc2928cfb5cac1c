/// The jurisdictions allowed for fragments, escrowed keys and token indexes. New data goes nowhere
/// else; existing data elsewhere stays readable.
package struct Residency: Hashable, Sendable {
    /// ISO 3166-1 codes.
    package let jurisdictions: Set<String>

    package init(_ jurisdictions: Set<String>) { self.jurisdictions = jurisdictions }

    /// A backend with no declared jurisdiction is never allowed.
    func allows(_ provider: any StorageBackend) -> Bool { allows(provider.jurisdiction) }

    private func allows(_ jurisdiction: String?) -> Bool {
        jurisdiction.map(jurisdictions.contains) ?? false
    }

    /// A message that explains why a jurisdiction is excluded; `nil` if it is allowed.
    package func excludes(_ jurisdiction: String?) -> String? {
        if allows(jurisdiction) { return nil }
        let law = jurisdiction.map { "under the law of \($0)" } ?? "in an unspecified jurisdiction"
        return "\(law), and the residency policy allows "
            + jurisdictions.sorted().joined(separator: ", ")
    }
}
