import Foundation

/// A copy of a data directory that a node takes for the original, as it does a machine's snapshot.
enum Snapshot {
    static func take(of data: String, to path: String) throws {
        try FileManager.default.copyItem(atPath: data, toPath: path)
        try FileManager.default.removeItem(atPath: path + "/place")
    }
}
