import Contracts
package import Identity
import NodeSupport
package import RecordStore

/// The network's conditions for staff to share records without the patient's consent
/// (`PolicyEnvironment.Model`).
extension AccessControl {
    /// Refuses to let somebody share where the network asks for more than a role.
    ///
    /// - Throws: `NodeError`: `forbidden`.
    package func requireMayShare(_ patient: VersionRow, by caller: Caller) throws {
        switch try environment().model {
        case .optOut: return
        case .optIn:
            throw NodeError(
                .forbidden,
                "in this network, sharing with other members requires the patient's consent",
                hint: "record the patient's consent with cairn consent give")
        case .relationship:
            let staff = try self.caller(caller)
            guard let subject = try records.index.subject(of: patient.record),
                try treatment(of: subject, by: staff) != nil
            else {
                throw NodeError(
                    .forbidden,
                    "in this network, only staff who treat a patient may share their records",
                    hint: "record the visit, appointment or order first")
            }
        }
    }
}
