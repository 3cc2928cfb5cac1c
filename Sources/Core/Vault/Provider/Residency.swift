/// Under whose law fragments may lie, keys in escrow and a token index. New ones go nowhere else;
/// what lies elsewhere stays readable.
package struct Residency: Hashable, Sendable {
    /// ISO 3166-1 codes.
    package let jurisdictions: Set<String>

    package init(_ jurisdictions: Set<String>) { self.jurisdictions = jurisdictions }

    /// One whose jurisdiction nobody has said is allowed nowhere.
    func allows(_ provider: any StorageBackend) -> Bool { allows(provider.jurisdiction) }

    private func allows(_ jurisdiction: String?) -> Bool {
        jurisdiction.map(jurisdictions.contains) ?? false
    }

    /// Why nothing may lie under a jurisdiction, in words; `nil` where it may.
    package func excludes(_ jurisdiction: String?) -> String? {
        if allows(jurisdiction) { return nil }
        let law = jurisdiction.map { "under the law of \($0)" } ?? "in an unspecified jurisdiction"
        return "\(law), and the residency policy allows "
            + jurisdictions.sorted().joined(separator: ", ")
    }
}
