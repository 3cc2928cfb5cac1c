import CairnKit
import DICOMNetwork
import ServiceLifecycle

/// The HL7 v2 and DICOM interfaces.
extension ServeCommand {
    /// Refuses an interface's address that is in use.
    func requireFree(_ files: ConnectorSettings, _ settings: ServeConfiguration) async throws {
        try await mllp.requireFree(files.hl7, settings.file)
        try await ServeCommand.requireFree(files.dicom?.address, option: "--dicom-listen")
    }

    /// Makes their services. The listeners are bound when this returns.
    func interfaces(
        _ files: ConnectorSettings, _ accounts: InterfaceAccounts, _ node: CairnNode,
        _ logger: Logger
    ) async throws -> [any Service] {
        var accounts = accounts
        var users: [Identifier] = []
        let listeners = try dicom.services(files.dicom, node, logger) {
            let user = try accounts.person("DICOM listener", role: .radiographer)
            users.append(user)
            return user
        }
        let imaging = listeners.map { accounts.waiting($0, for: users) }
        let hl7 = try await mllp.services(files.hl7, &accounts, node, logger)
        return accounts.services(imaging + hl7)
    }
}
