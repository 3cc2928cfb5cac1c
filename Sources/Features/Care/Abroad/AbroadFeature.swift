import Erasure
import Consent
import Bridges
package import CairnKit
package import FoundationEssentials
import Sharing

/// Gives a provider in a bridged network a patient's summary, under a pass that the patient signs.
package enum AbroadFeature: NodeFeature, StoreOwner, NoticeKindProvider {
    package static let extensionPoints: [Any.Type] = [
        (any BackupParticipant.Type).self, (any CommandProvider.Type).self,
        (any EndpointProvider.Type).self, (any NodeFeature.Type).self,
        (any NoticeKindProvider.Type).self, (any PageContributor.Type).self,
        (any StoreOwner.Type).self,
    ]

    package static let requiredServices: [any Sendable.Type] = [
        BridgeCalls.self, MemberCalls.self, ShareExchange.self,
    ]
    package static let stores = [RemoteCopy.declaration, CopyReceipt.declaration]
    package static let noticeKinds: [Notice.Kind] = [.noteFromAbroad]

    package static func open(_ context: NodeContext) throws {
        context.services.add(
            try PassService(context), as: (any BackgroundWorker).self, (any BlockObserver).self,
            (any BridgeCallHandler).self, (any ForeignConsentSource).self,
            (any ForeignCopySource).self, (any KeyGrantSource).self, (any MemberCallHandler).self,
            (any ReceiverSource).self, (any RecordNoticeSource).self, (any RemainderSource).self)
        context.services.add(
            VisitorService(context), as: (any BackgroundWorker).self, (any BridgeCallHandler).self)
    }
}

extension AbroadFeature: BackupParticipant {
    package static let backupFolders: [BackupFolder] = []

    package static func didRestore(_ draft: DataDirectory, from backup: String?, of node: Data)
        throws
    {
        try PassService.noteRestore(of: draft)
    }
}
