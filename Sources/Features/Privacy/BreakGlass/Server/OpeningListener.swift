package import CairnKit

/// Is told when a patient's records are opened in an emergency. A struct for the same reason as
/// `Addressee`.
package struct OpeningListener: Sendable {
    /// Takes the patient.
    package var call: @Sendable (Identifier) -> Void = { _ in }
}
