package import CairnKit
import Erasure

/// The register of the systems outside the network that get records.
package enum ReceiversFeature: NodeFeature, NoticeKindProvider, StoreOwner {
    package static let extensionPoints: [Any.Type] = [
        (any CommandProvider.Type).self, (any EndpointProvider.Type).self,
        (any NodeFeature.Type).self, (any NoticeKindProvider.Type).self,
        (any PageContributor.Type).self, (any StoreOwner.Type).self,
    ]

    package static let stores = [ReceiverRegister.declaration, ErasureNotifier.declaration]
    package static let noticeKinds: [Notice.Kind] = [.receiverAwaits]

    package static func open(_ context: NodeContext) throws {
        let register = try ReceiverRegister(context)
        context.services.add(register, as: (any ReceiverPolicy).self)
        context.services.add(ApprovalNotices(register), as: (any RecordNoticeSource).self)
        context.services.add(
            try ErasureNotifier(context), as: (any ErasureParticipant).self,
            (any RemainderSource).self)
    }
}
