import Identity
import LedgerCore
import NodeSupport
package import Vault

/// Reads files of any kind under `/fhir/Binary` in ranges, never whole.
extension Records {
    /// Version and media type of a Binary, without its content; the newest where no version is
    /// named.
    package func file(id: String, version: String? = nil) async throws -> StoredFile {
        guard let current = try index.current(type: "Binary", fhirID: id) else {
            throw try state.missing("Binary", id)
        }
        return try await file(current, version: version)
    }

    /// Version and media type of a Binary that was already looked up.
    package func file(
        _ current: VersionRow, version: String?, isDecided: Bool = false
    ) async throws -> StoredFile {
        let row = try version.map { try self.row(current, version: $0) } ?? current
        guard !row.deleted else { throw NodeError(.gone, "this Binary was deleted") }
        do {
            let sidecar = try Sidecar(bytes: try await vault.openSidecar(row.locator))
            try requireShared(sidecar, isDecided: isDecided)
            return StoredFile(row: row, sidecar: sidecar)
        } catch {
            throw VaultProblem.error(error)
        }
    }

    /// A range of a file's bytes, in pieces.
    package func stream(_ file: StoredFile, range: Range<Int>) throws -> VersionStream {
        do {
            return try vault.openStream(file.row.locator, range)
        } catch {
            throw VaultProblem.error(error)
        }
    }

    /// The first bytes of a file's content.
    package func head(of file: StoredFile, bytes: Int) async throws -> [UInt8] {
        do {
            return try await vault.openRange(file.row.locator, 0..<min(bytes, file.sizeBytes))
        } catch {
            throw VaultProblem.error(error)
        }
    }
}

/// A Binary whose content has not been opened.
package struct StoredFile: Sendable {
    package let row: VersionRow
    package let sidecar: Sidecar

    package var sizeBytes: Int { Int(clamping: sidecar.contentBytes) }
}
