package import FHIR

/// A record that two inputs state differently, with times that do not tell which is newer.
package struct Tie {
    package let record: ReconciledRecord
    /// The resource as it is stored.
    package let old: JSONValue
    /// The elements that were overwritten, a choice without its type.
    package let elements: Set<String>
}
