package import FHIR

/// `DIR/sensitivity.txt`: a member's own sensitive codes, added to the built-in ones. It is read at
/// startup.
package enum SensitivityFile {
    /// Some ten thousand codes.
    private static let bytesMax = 1 << 20

    /// The built-in rules, plus the member's if the file exists.
    package static func read(_ directory: DataDirectory) throws -> SensitivityTable {
        let path = directory.sensitivityFile
        guard FileSystem.exists(path) else { return .shared }
        let text = String(
            decoding: try FileSystem.read(path, limitBytes: bytesMax), as: UTF8.self)
        do throws(SensitivityTable.Malformed) {
            return try SensitivityTable(adding: text)
        } catch {
            throw NodeError(
                .conflict, "\(path), line \(error.line): \(error.reason)",
                hint: "docs/guides/sensitivity.md describes the file's format")
        }
    }
}
