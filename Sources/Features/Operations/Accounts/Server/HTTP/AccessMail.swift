import CairnClient
import FHIR
import FeatureKit
import HTTPKit
import LedgerCore
import Localization
import NodeSupport
import Synchronization
import Vault

/// Tells people of changes to online access that the ledger's notices do not cover.
extension AccountHandler {
    enum AccessChange: String {
        case given = "Staff gave you or a guardian online access to your record."
        case ended = "Staff ended your online access to a record."
    }

    /// Does nothing without a mail server or an address. Staff see a failure, and can call instead.
    func notify(_ email: String?, _ change: AccessChange) async throws {
        guard let server = services[Invitations.self].mailServer.withLock({ $0 }),
            let address = email.flatMap({ MailAddress($0) })
        else { return }
        do {
            try await server.send(
                to: address, subject: "Online access at \(try node.memberName)",
                [change.rawValue, "If you did not expect this, tell the privacy officer."],
                date: HTTPDate.format(Int64(clamping: clock())), id: "\(Identifier.random())")
        } catch {
            throw NodeError(
                .unavailable, translatable("the change is saved, but its email was not sent"),
                hint: translatable("tell the person yourself"))
        }
    }
}
