import CairnKit
import ImagingParser

/// Bounds the instances that all associations together hold in memory.
final class InstanceMemory: Sendable {
    private let held = Mutex<[ObjectIdentifier: Int]>([:])

    private static let bytesMax = 2 * DICOMLimits.instanceBytesMax

    /// Sets what one association holds. It does not wait, for those that have half an instance
    /// could wait for each other.
    func reserve(_ bytes: Int, for association: Association) throws {
        try held.withLock { held in
            held[ObjectIdentifier(association)] = nil
            guard held.values.reduce(bytes, +) <= Self.bytesMax else {
                throw Refusal(.outOfResources, "Too many large transfers at once; try again")
            }
            held[ObjectIdentifier(association)] = bytes
        }
    }

    func release(_ association: Association) {
        held.withLock { $0[ObjectIdentifier(association)] = nil }
    }
}
