import Contracts
package import Identity
import NodeSupport
package import RecordStore

/// What a network asks for before one of the staff shares a patient's records without the
/// patient's word (`PolicyEnvironment.Model`).
extension AccessControl {
    /// Refuses to let somebody share where the network asks for more than a role.
    ///
    /// - Throws: `NodeError`: `forbidden`.
    package func requireMayShare(_ patient: VersionRow, by caller: Caller) throws {
        switch try house().model {
        case .optOut: return
        case .optIn:
            throw NodeError(
                .forbidden, "in this network other members read by the patient's consent alone",
                hint: "cairn consent give writes down what the patient permits")
        case .relationship:
            let staff = try self.caller(caller)
            guard let subject = try records.index.subject(of: patient.record),
                try treatment(of: subject, by: staff) != nil
            else {
                throw NodeError(
                    .forbidden, "in this network whoever treats a patient shares their records",
                    hint: "write the visit, the appointment or the order first")
            }
        }
    }
}
