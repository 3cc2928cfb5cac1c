import CairnKit
import Imaging
import ImagingParser

/// One request on an association, and its responses.
struct Exchange: Sendable {
    let listener: DICOMListener
    let association: Association
    let requester: Association.Requester
    let request: Message

    /// A list of a thousand UIDs fits.
    private static let identifierBytesMax = 64 << 10

    /// What audit events and Provenance name as the place.
    private var workstation: String {
        let destination = request.kind == .move ? request.command[.moveDestination] : nil
        return "DICOM \(requester.title) \(requester.address)"
            + (destination.map { " to \($0)" } ?? "")
    }

    /// - Throws: what ends the association. Other failures become the status.
    func answer() async throws {
        guard let service = ServiceClass(request.context.sopClass),
            service.request.kind == request.kind
        else { throw AssociationError("a command does not belong to its SOP class") }
        defer { listener.memory.release(association) }
        do {
            switch service {
            case .verification: try await association.send(request.response(.success))
            case .storage: try await store()
            case .find: try await findImages(try await identifier())
            case .worklist: try await findSteps(try await identifier())
            case .move, .get: try await retrieve(try await identifier())
            }
        } catch  where !(error is AssociationError || Task.isCancelled) {
            let refusal = report(error)
            try await association.send(request.response(refusal.status, refusal.reason))
        }
    }

    /// Logs a failure, since few scanners show the comment of a response.
    @discardableResult
    func report(_ error: any Error) -> Refusal {
        var refusal = error as? Refusal ?? Refusal(.unableToProcess, error.loggedReason)
        var logged = refusal.reason
        if let error = error as? DICOMError {
            (refusal, logged) = (Refusal(.doesNotMatchClass, error.description), error.description)
        } else if let error = error as? NodeError {
            let status: Status =
                switch error.code {
                case .forbidden: .notAuthorized
                case .badRequest: .doesNotMatchClass
                case .unprocessable, .tooLarge, .notFound, .gone: .unableToProcess
                default:
                    [.move, .get].contains(request.kind) ? .subOperationsFailed : .outOfResources
                }
            refusal = Refusal(status, error.message)
        }
        listener.logger.warning(
            "a DICOM request failed", metadata: ["peer": "\(requester.title)", "why": "\(logged)"])
        return refusal
    }

    /// Reads as the peer's user, and returns once the audit events are durable.
    func audited<Value>(
        sendingTo title: String? = nil, _ body: (RecordReader) async throws -> Value
    ) async throws -> Value {
        var (reader, start) = (try reader(), ContinuousClock.now)
        if request.kind != .store,
            let refusal = try reader.access.refusal(of: Receiver(.dicom, requester.title))
        {
            throw refusal
        }
        if let title {
            reader = try reader.sending(
                to: Receiver(.dicom, title),
                carriesOutOrder: ServiceClass(request.context.sopClass) == .worklist)
        }
        let result: Result<Value, any Error>
        do { result = .success(try await body(reader)) } catch { result = .failure(error) }
        try await reader.trail.settle(reader.request)
        if request.kind != .store { await reader.waitForStep(since: start) }
        return try result.get()
    }

    /// With the roles that the user has now.
    func reader() throws -> RecordReader {
        let node = listener.node
        if let sealed = node.sealedRecords { throw sealed }
        guard node.role?.isPrimary ?? true else {
            throw NodeError(.unavailable, "this node is a replica; call the primary")
        }
        guard let user = requester.peer.user, let known = try node.people.person(user) else {
            throw Refusal(.notAuthorized, "The user of this AE title is not enrolled")
        }
        let caller = Caller(
            person: user, member: known.member, roles: known.knownRoles,
            tier: requester.fingerprint == nil ? .bearer : .bound, key: nil,
            evidence: requester.fingerprint ?? .zero)
        return try node.services[IntakeService.self].reader(for: caller, workstation: workstation)
    }

    /// The request's data set, if the peer may use the service.
    private func dataSet(after header: [UInt8] = [], admit: @Sendable (Int) throws -> Void)
        async throws -> [UInt8]
    {
        let service = ServiceClass(request.context.sopClass)?.request.service
        return try await association.dataSet(of: request, after: header) { size in
            if let service, !requester.peer.services.contains(service) {
                throw Refusal(
                    .notAuthorized, "This AE title is not enrolled for: \(service.rawValue)")
            }
            try admit(size)
        }
    }

    private func identifier() async throws -> TextDataSet {
        let bytes = try await dataSet { size in
            guard size > Self.identifierBytesMax else { return }
            throw Refusal(
                .unableToProcess, "The identifier exceeds \(Self.identifierBytesMax >> 10) KiB")
        }
        return try TextDataSet(bytes, request.context.syntax)
    }

    /// C-STORE. The instance is only ever in memory and in the vault.
    private func store() async throws {
        let (context, uid) = (request.context, request.command[.affectedInstance] ?? "")
        let header = DICOMWriter.header(sopClass: context.sopClass, instance: uid, context.syntax)
        let file = try await dataSet(after: header) {
            try listener.memory.reserve($0, for: association)
        }
        let waiting = try await audited { reader in
            try await ImageArchive(reader).store(file, uid: uid, source: workstation)
        }
        try await association.send(
            waiting.map { request.response(.warning, $0) }
                ?? request.response(.success))
    }
}
