import Foundation

/// Ids for resources that an operation composes but does not store.
package enum RandomUUID {
    /// `urn:uuid:` and a version 4 UUID, in the lower case that FHIR requires.
    package static func urn() -> String { "urn:uuid:" + UUID().uuidString.lowercased() }
}
