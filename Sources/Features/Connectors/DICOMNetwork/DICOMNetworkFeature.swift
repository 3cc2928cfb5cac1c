import CairnKit

/// DICOM networking for scanners and workstations. It has no state of its own: images are
/// Imaging's, and the worklist is a view of orders. `cairn serve` runs its `DICOMListener`.
package enum DICOMNetworkFeature: Feature {
    package static let extensionPoints: [Any.Type] = []

    package static let requiredServices: [any Sendable.Type] = [IntakeService.self]
}
