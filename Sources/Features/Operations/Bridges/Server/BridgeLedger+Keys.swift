import BridgesContract
import CairnKit

/// Signs the announcements with which this member retires its checkpoint key.
extension BridgeLedger: IntentValidator {
    private var identity: NodeIdentity { main.engine.keys.identity }

    /// Whether this node's member has been removed from its network.
    var hasLeft: Bool {
        get throws { try main.engine.state.member(identity.member)?.isStruck == true }
    }

    /// Announces a rotation before it is ordered, so that no crash comes between the two.
    func validate(_ intent: Intent, _ stamps: [EStamp], _ reader: RecordReader?) async {
        guard intent.contract == Contracts.Name.members.rawValue else { return }
        await FailureLog.attempt("announcing a checkpoint key to bridges") {
            try await announceRotation()
        }
    }

    func announceRotation() async throws {
        let keys = identity.keys.signingKeys(.checkpoint)
        guard keys.count > 1, try !state.bridges().isEmpty else { return }
        try await submit(
            .announce(
                .init(of: identity.member, in: main.engine.network, from: keys[1], to: keys[0])))
    }

    /// The network's rotations and, once this member has left, its resignation; in base64.
    func keyChanges() throws -> String? {
        var list = WireBridgeKeyChanges()
        list.network = main.engine.network.bytes.field
        list.changes = try state.keyChanges()
        if try hasLeft {
            list.changes.removeAll { Identifier($0.member) != identity.member }
            list.changes += try identity.keys.signingKeys(.checkpoint).map {
                try .init(of: identity.member, in: main.engine.network, from: $0, to: nil)
            }
        }
        return list.changes.isEmpty ? nil : Base64.encode(Wire.encode(list))
    }
}
