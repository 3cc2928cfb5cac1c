import ConsoleKit
import Contracts
import FeatureKit
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
import RecordStore

extension AuditReportsFeature {
    /// Recommends least privilege to the privacy officer of a member that lacks it.
    static func leastPrivilegeAdvice(for caller: Caller, _ node: CairnNode) throws -> PageSection? {
        let (state, identity) = (node.records.state.overlay, node.identity)
        guard caller.holds(.privacyOfficer),
            try !state.hasLeastPrivilege(identity.member, in: identity.genesis)
        else { return nil }
        let isAvailable = try ContractVersions.isActive(
            Contracts.Name.settings.rawValue, Contracts.version, state)
        return { html in
            html.section("Recommended: least privilege", id: "least-privilege") { html in
                html.element(
                    "p",
                    "Every staff role here can read every kind of record: a registration clerk "
                        + "reads diagnoses, and a radiographer genomes. With least privilege, "
                        + "clerks, technicians and pharmacists read only what their work needs. "
                        + "Doctors and nurses are not affected.")
                html.element("p") { html in
                    if !isAvailable {
                        html.text("The members' administrators first need to run ")
                        html.element("code", "cairn network activate")
                        html.text(". ")
                    }
                    html.text("To adopt it, run ")
                    html.element("code", "cairn person policy --least-privilege")
                    html.text(".")
                }
            }
        }
    }
}
