package import Identity
package import LedgerCore
import NodeSupport
package import RecordStore

/// A service that keeps a moved record from showing its former patient, however it was moved.
package protocol MoveRule: Sendable {
    /// Refuses a version that keeps details of the former patient.
    func requireClean(_ move: PlannedMove) async throws
    /// Does for a moved record what an update, or an earlier release, left undone.
    ///
    /// - Parameter caller: in whose name to write; asked for only if there is something to write.
    func complete(moveOf record: Identifier, by caller: () throws -> Caller) async throws
}

extension RecordReader {
    package func requireClean(_ move: PlannedMove) async throws {
        for rule in access.services.all((any MoveRule).self) { try await rule.requireClean(move) }
    }

    /// Why a file is served to nobody, for a caller who may read a record that refers to it.
    func withholding(of file: VersionRow) throws -> NodeError? {
        guard file.type == "Binary", try records.imports.readers(of: file) == nil,
            try records.index.found(naming: file).contains(where: knows)
        else { return nil }
        if try records.index.found(naming: file).contains(where: \.row.isWithdrawal) {
            return NodeError(
                .notFound,
                "this file is withheld: its sender withdrew it, or it names another patient")
        }
        return NodeError(
            .notFound,
            "this file is withheld: a record that it holds was moved to another patient or erased, "
                + "and the file may still name the wrong patient",
            hint: "check the file at its source, and add it again for the right patient")
    }
}
