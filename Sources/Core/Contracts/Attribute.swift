import LedgerCore

/// A person's attribute at their member, such as `specialty=cardiology`. See `Vouching`.
package struct Attribute: Hashable, Sendable {
    package let name: String
    package let value: String

    /// Both `[a-z0-9-]`, 1 to 64 bytes; else `nil`.
    package init?(name: String, value: String) {
        guard Name.isValid(name), Name.isValid(value) else { return nil }
        self.name = name
        self.value = value
    }

    /// A role that a network defines; rules read it as `role=midwife`.
    package init?(ownRole role: String) { self.init(name: "role", value: role) }

    /// `name=value`: as the state keeps it and policies write it.
    package var text: String { "\(name)=\(value)" }
}
