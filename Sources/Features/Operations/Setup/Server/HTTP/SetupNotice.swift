import Backup
import CairnKit

/// What the home page says until a node has a backup and its recovery sheet is saved.
///
/// The checks themselves are not run here, because a network mount that hangs must not hold up the
/// home page.
enum SetupNotice {
    /// Administrators are pointed to the checklist. At a node with a public URL, all staff are
    /// warned, since they are the ones who enter the first patient.
    static func section(for caller: Caller, _ handlers: Handlers) -> PageSection? {
        let node = handlers.node
        guard caller.member == node.identity.member, !node.identity.genesis.body.parameters.sample,
            node.engine.departure == nil
        else { return nil }
        let directory = node.configuration.directory
        let lacksBackup =
            FileSystem.isAbsent(directory.backups)
            && node.services.all(ContinuousBackup.self).isEmpty
        guard lacksBackup || RecoverySheet(directory).isUnsaved else { return nil }
        let isStaff = caller.roles.contains { ![.patient, .guardian].contains($0) }
        let warns = isStaff && handlers.configuration.publicURL != nil
        let isAdministrator = caller.holds(.administrator)
        guard warns || isAdministrator else { return nil }
        let warning =
            lacksBackup
            ? localized("Records here have no backup yet. An administrator must set one up.")
            : localized("The recovery sheet is not saved yet, so records here could be lost.")
        return { html in
            if warns { html.paragraph(warning, style: "banner warn") }
            guard isAdministrator else { return }
            html.section("Finish setting up", id: "setup") { html in
                html.element("p", "The checklist shows what this node still needs.")
                html.buttonRow("Open the checklist", "/setup", isPrimary: true)
            }
        }
    }
}
