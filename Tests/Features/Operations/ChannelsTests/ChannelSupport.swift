import ChannelsContract
import Contracts
import FeatureKit
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
@testable import NodeTestSupport

extension TestPerson {
    /// Why main refused a `channels` command; `nil` if it accepted it.
    func refusal(of command: [UInt8]) async throws -> RefusalReason? {
        do {
            try await stamp("channels", command)
            return nil
        } catch let refused as SharingParty.Refused {
            return RefusalReason(refused.reason)
        }
    }
}

extension TestMember {
    var mainState: StateOverlay { node.engine.state.overlay }

    /// Why a ledger refused this node's own command about the channel `trade`.
    func refusal(of command: WireChannelsCommand.OneOf_Command, on engine: LedgerEngine? = nil)
        async throws -> RefusalReason?
    {
        try await (engine ?? node.engine)
            .act(.channels, ChannelCommand.bytes("trade", command), nowMs: clock.now()).refusal
    }

    /// Adds this member's cosignature, whatever the checkpoint says.
    func cosign(_ checkpoint: inout Checkpoint) throws {
        let key = SigningKey.ed25519(node.identity.keys.checkpoint)
        let signer = NoteKey(
            name: "\(checkpoint.origin)/\(id)", algorithm: .cosignature,
            publicKey: try key.publicKey().bytes)
        checkpoint.signatures.append(try signer.sign(checkpoint, timeSeconds: 1, with: key))
    }
}
