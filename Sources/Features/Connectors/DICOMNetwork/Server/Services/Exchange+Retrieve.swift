import Imaging
import ImagingParser

/// C-MOVE and C-GET (PS3.4 sections C.4.2 and C.4.3).
extension Exchange {
    /// The state of the C-STORE sub-operations.
    private struct Progress {
        var remaining: ArraySlice<ImageArchive.Instance>
        var completed = 0
        var warnings = 0
        var failed: [String] = []
        /// Of the last failure.
        var reason: String?
        var isCancelled = false

        var status: Status {
            if isCancelled, !remaining.isEmpty { return .cancelled }
            if failed.isEmpty { return warnings == 0 ? .success : .warning }
            return completed + warnings == 0 ? .subOperationsFailed : .warning
        }
    }

    /// What an instance can be converted to, the better one first.
    private static let fallbacks = [TransferSyntax.explicitLittleEndian, .implicitLittleEndian]
    /// So many fit into one attribute.
    private static let failedUIDsMax = 1_000

    func retrieve(_ identifier: TextDataSet) async throws {
        let title = request.command[.moveDestination] ?? ""
        guard request.kind == .get || listener.settings.peers[title]?.sendTo != nil else {
            throw Refusal(.unknownDestination, "The destination is not enrolled with sendTo")
        }
        let level = try Self.level(of: identifier)
        let instances = try await audited(sendingTo: request.kind == .get ? requester.title : title)
        {
            try await ImageArchive($0).instances(identifier, at: level)
        }
        guard let instances else {
            throw Refusal(.tooManyMatches, "Too many instances; retrieve each series separately")
        }
        var progress = Progress(remaining: instances[...])
        // What the caller can find, but may not export, must not look like a complete transfer.
        let sent = Set(instances.map(\.uid))
        progress.failed = try await (ImageArchive(reader()).instances(identifier, at: level) ?? [])
            .map(\.uid).filter { !sent.contains($0) }
        if !progress.failed.isEmpty {
            progress.reason = "These images may be read, but not exported"
        }
        if request.kind == .get {
            try await transfer(&progress, over: association)
        } else if !instances.isEmpty {
            try await move(&progress, to: title)
        }
        var failed = TextDataSet()
        failed.attributes[.failedInstances] = .init(
            .ui, Array(progress.failed.prefix(Self.failedUIDsMax)))
        try await association.send(
            response(progress.status, progress),
            progress.status == .success ? nil : failed.encoded(request.context.syntax))
    }

    private func move(_ progress: inout Progress, to title: String) async throws {
        // A context for each syntax, so that the destination does not choose among them.
        let pairs =
            Self.fallbacks.flatMap { syntax in progress.remaining.map { [$0.sopClass, syntax.uid] }
            }
            + progress.remaining.map { [$0.sopClass, $0.syntax.uid] }
        var seen = Set<[String]>()
        let proposed = pairs.filter { seen.insert($0).inserted }.prefix(
            PresentationContext.countMax
        )
        .enumerated().map { place, pair in
            PresentationContext(
                id: UInt8(2 * place + 1), sopClass: pair[0], syntax: TransferSyntax(pair[1]),
                isOutbound: true)
        }
        do {
            try await Association.with(listener.settings.current) { destination in
                try await destination.request(title, proposing: proposed)
                try await transfer(&progress, over: destination)
                await destination.release()
            }
        } catch let error as AssociationError {
            progress.reason =
                report(Refusal(.subOperationsFailed, "Sending to \(title): \(error)")).reason
            progress.failed += progress.remaining.map(\.uid)
            progress.remaining = []
        }
    }

    private func transfer(_ progress: inout Progress, over target: Association) async throws {
        while !progress.isCancelled, let instance = progress.remaining.first {
            do {
                let status = try await send(instance, over: target, &progress)
                switch status {
                case 0: progress.completed += 1
                case 1, 0xb000...0xbfff: progress.warnings += 1
                default:
                    throw Refusal(
                        .warning, "The receiver answered with status \(String(status, radix: 16))")
                }
            } catch  where !(error is AssociationError || Task.isCancelled) {
                progress.failed.append(instance.uid)
                progress.reason = report(error).reason
            }
            progress.remaining.removeFirst()
            if try await association.isCancelled(request) { progress.isCancelled = true }
            if !progress.remaining.isEmpty, !progress.isCancelled {
                try await association.send(response(.pending, progress))
            }
        }
    }

    /// Returns the receiver's status.
    private func send(
        _ instance: ImageArchive.Instance, over target: Association, _ progress: inout Progress
    ) async throws -> Int {
        let offered = await target.contexts.filter {
            $0.isOutbound && $0.sopClass == instance.sopClass
        }
        let usable = ([instance.syntax] + Self.fallbacks).flatMap { syntax in
            offered.filter { $0.syntax == syntax }
        }
        guard let context = usable.first else {
            throw Refusal(.warning, "The receiver takes no such SOP class or transfer syntax")
        }
        try listener.memory.reserve(instance.sizeBytes, for: association)
        let dataSet = try await instance.dataSet(in: context.syntax)
        try listener.memory.reserve(dataSet.count, for: association)
        var store = Message(context: context)
        store.command.set(.affectedClass, .ui, instance.sopClass)
        store.command.set(.affectedInstance, .ui, instance.uid)
        (store[.commandField], store[.priority]) = (Message.Kind.store.rawValue, 0)
        store[.messageID] = progress.remaining.startIndex + 1
        if request.kind == .move {
            store.command.set(.originatorTitle, .ae, requester.title)
            store[.originatorID] = request[.messageID]
        }
        try await target.send(store, dataSet)
        while let message = try await target.receive() {
            if message.answers(store), let status = message[.status] { return status }
            guard message.kind == .cancel, target === association else { break }
            if message[.respondedID] == request[.messageID] { progress.isCancelled = true }
        }
        throw AssociationError("the peer did not answer a C-STORE request")
    }

    private func response(_ status: Status, _ progress: Progress) -> Message {
        var response = request.response(status, status == .pending ? nil : progress.reason)
        if !progress.remaining.isEmpty { response[.remainingCount] = progress.remaining.count }
        response[.completedCount] = progress.completed
        response[.failedCount] = progress.failed.count
        response[.warningCount] = progress.warnings
        return response
    }
}
