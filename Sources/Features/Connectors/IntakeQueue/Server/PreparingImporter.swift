package import CairnKit

/// An importer whose files must be converted before they are cut into parts.
package protocol PreparingImporter: Importer {
    /// The file for `parts(of:)`, and notes about it for the sender, which are not stored.
    func prepare(_ file: ImportInput, isDryRun: Bool) async throws -> (ImportInput, notes: [String])
}
