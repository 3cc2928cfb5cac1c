package import CairnKit
package import FoundationEssentials

/// Destroys records for good and certifies it.
package enum ErasureFeature: NodeFeature {
    package static let extensionPoints: [Any.Type] = [
        (any BackupParticipant.Type).self, (any CommandProvider.Type).self,
        (any EndpointProvider.Type).self, (any NodeFeature.Type).self,
        (any NoticeKindProvider.Type).self, (any PageContributor.Type).self,
        (any ServingFeature.Type).self, (any StoreOwner.Type).self,
    ]

    package static let requiredServices: [any Sendable.Type] = [
        MemberCalls.self, PrivateRecordEraser.self,
    ]

    package static func open(_ context: NodeContext) throws {
        let eraser = try Eraser(context)
        context.services.add(
            eraser, as: (any BackgroundWorker).self, (any BlockObserver).self,
            (any NoticeSource).self, (any RemainderSource).self)
        context.services.add(KeystorePurger(eraser.vault), as: (any BackgroundWorker).self)
        context.services.add(
            ErasureOutcomes(access: context.access, eraser: eraser),
            as: (any MemberCallHandler).self)
        context.services.add(
            IPFSRemainders(vault: eraser.vault, member: context.access.member),
            as: (any RemainderSource).self)
        context.services.add(DerivedRemainders(eraser: eraser), as: (any RemainderSource).self)
        let secondSigner = SecondSigner(context.records, eraser.register, context.configuration)
        context.services.add(
            ErasureValidator(access: context.access, secondSigner: secondSigner),
            as: (any IntentValidator).self)
    }
}

extension ErasureFeature: StoreOwner {
    package static let stores = [ErasedPatients.declaration]
}

extension ErasureFeature: BackupParticipant {
    package static let backupFolders = [
        BackupFolder("erasures") {
            ![BackupPlaces.removalsName, ReceiptFolder.movedName].contains($0)
                && !$0.hasSuffix(FileSystem.draftSuffix)
        }
    ]

    /// Registers the backup, so that later erasures are recorded in it too.
    package static func willBackUp(_ source: DataDirectory, to target: String) throws {
        try BackupPlaces(source).note(target)
        // Up to 0.8.0, receipts came without their signer's key.
        if FileSystem.exists(ErasedSince(target).folder) {
            try ReceiptSigners(target, NodeIdentity.open(source)).add()
        }
    }

    package static func didRestore(_ draft: DataDirectory, from backup: String?, of node: Data)
        throws
    {
        guard let backup else { return }
        // The backup may be needed again.
        try BackupPlaces(draft).note(backup)
    }
}

extension CairnNode {
    /// The service that erases records for good.
    package var eraser: Eraser { services[Eraser.self] }
}

extension Eraser: BlockObserver {
    package var stage: BlockStage { .erasure }
}

extension Eraser: PrimaryWorker {
    package func run(_ environment: WorkerEnvironment) async {
        await withTaskExecutorPreference(SerialThread("cairn.erase")) { await run() }
    }
}

/// Refuses erasures that retention rules, or the records themselves, do not allow.
private struct ErasureValidator: IntentValidator {
    let access: AccessControl
    let secondSigner: SecondSigner

    func validate(_ intent: Intent, _ stamps: [EStamp], _ reader: RecordReader?) async throws {
        try await ErasureRules(access.records).requireAllowed(
            intent, isCosigned: stamps.count > 1, secondSigner, access, reader)
    }
}

extension ErasureFeature: ServingFeature {
    package static func statusCheck(_ node: CairnNode, _ logger: Logger) -> (inout ProblemLog) ->
        Void
    {
        { $0.report("an erasure is pending", node.eraser.problem) }
    }
}
