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
        let proposed = PresentationContext.proposals(
            progress.remaining.map { ($0.sopClass, $0.syntax.uid) })
        do {
            try await Association.calling(title, proposed, listener.settings) {
                try await transfer(&progress, over: $0)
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
                let result = try await target.store(
                    instance, id: progress.remaining.startIndex + 1, listener.memory,
                    for: (request, requester.title))
                if result.hasWarning { progress.warnings += 1 } else { progress.completed += 1 }
                progress.isCancelled = result.isCancelled
            } catch  where !(error is AssociationError || Task.isCancelled) {
                progress.failed.append(instance.uid)
                progress.reason = report(error).reason
                progress.isCancelled = (error as? Refusal)?.status == .cancelled
            }
            progress.remaining.removeFirst()
            if try await association.isCancelled(request) { progress.isCancelled = true }
            if !progress.remaining.isEmpty, !progress.isCancelled {
                try await association.send(response(.pending, progress))
            }
        }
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
