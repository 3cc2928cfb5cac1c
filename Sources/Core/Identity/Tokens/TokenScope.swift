/// A token's scopes, from SMART App Launch version 1 (`read`, `write`) or 2 (`cruds`). Roles and
/// access rules still apply.
package struct TokenScope: Hashable, Sendable {
    /// The `cruds` permissions of SMART version 2.
    package struct Interactions: OptionSet, Codable, Hashable, Sendable {
        package let rawValue: UInt8

        package init(rawValue: UInt8) { self.rawValue = rawValue }

        package static let create = Interactions(rawValue: 1)
        /// Read, vread and instance history.
        package static let read = Interactions(rawValue: 2)
        /// Includes update-as-create.
        package static let update = Interactions(rawValue: 4)
        package static let delete = Interactions(rawValue: 8)
        package static let search = Interactions(rawValue: 16)

        /// What version 1 calls `read` and `write`.
        package static let reading: Interactions = [.read, .search]
        package static let writing: Interactions = [.create, .update, .delete]
    }

    /// `patient`, `user` or `system`, a FHIR type or `*`, and what may be done with it.
    package struct Grant: Codable, Hashable, Sendable {
        package let context: String
        package let type: String
        package let interactions: Interactions
        /// A FHIR search that resources must match, such as `category=laboratory`; `nil` for all.
        package let query: String?

        /// One grant, as a scope says it.
        package init(
            context: String, type: String, interactions: Interactions, query: String? = nil
        ) {
            self.context = context
            self.type = type
            self.interactions = interactions
            self.query = query
        }
    }

    /// The application that acts.
    package let client: String
    package let grants: [Grant]
    /// The patient of the launch, as FHIR id: grants of the context `patient` reach nobody else.
    package let patient: String?

    package init(client: String, grants: [Grant], patient: String?) {
        self.client = client
        self.grants = grants
        self.patient = patient
    }

    /// Whether any grant reaches a resource of a type.
    ///
    /// - Parameters:
    ///   - interactions: of which one suffices.
    ///   - isPatients: whether it is about the patient of the launch, or about nobody: grants of
    ///     the context `patient` reach nothing else.
    ///   - matches: whether it matches the search of a grant that has one.
    package func allows(
        _ type: String, _ interactions: Interactions, isPatients: Bool = true,
        matches: (_ query: String) throws -> Bool = { _ in false }
    ) rethrows -> Bool {
        try grants.contains { grant in
            try (grant.type == "*" || grant.type == type)
                && !grant.interactions.isDisjoint(with: interactions)
                && (grant.context != "patient" || isPatients)
                && grant.query.map(matches) ?? true
        }
    }
}
