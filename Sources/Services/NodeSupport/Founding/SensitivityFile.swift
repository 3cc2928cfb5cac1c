package import FHIR

/// `DIR/sensitivity.txt`: which codes of its own a member takes for sensitive, beside those that
/// come with the program. It is read at a start.
package enum SensitivityFile {
    /// Some ten thousand codes.
    private static let bytesMax = 1 << 20

    /// The program's rules with the member's; these alone where there is no such file.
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
