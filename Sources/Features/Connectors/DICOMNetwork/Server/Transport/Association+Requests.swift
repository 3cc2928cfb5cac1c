import CairnKit
import Imaging
import ImagingParser

/// Whole data sets, and the requests that the node makes itself.
extension Association {
    /// A list of a thousand UIDs fits.
    static let identifierBytesMax = 64 << 10

    /// Connects to an enrolled destination, and releases the association after `body`.
    static func calling(
        _ title: String, _ proposed: [PresentationContext], _ settings: DICOMSettings,
        _ body: (Association) async throws -> Void
    ) async throws {
        try await with(settings.current) { association in
            try await association.request(title, proposing: proposed)
            try await body(association)
            await association.release()
        }
    }

    func context(for sopClass: String) throws -> PresentationContext {
        guard let context = contexts.first(where: { $0.sopClass == sopClass }) else {
            throw AssociationError("the peer does not accept the SOP class \(sopClass)")
        }
        return context
    }

    func attributes(of message: Message, bytesMax: Int = identifierBytesMax) throws -> TextDataSet {
        var bytes: [UInt8] = []
        try readDataSet(of: message) { piece in
            bytes += piece
            guard bytes.count > bytesMax else { return }
            throw Refusal(.unableToProcess, "The data set exceeds \(bytesMax >> 10) KiB")
        }
        return try TextDataSet(bytes, message.context.syntax)
    }

    /// The instance of a C-STORE request, as a Part 10 file.
    func file(of message: Message, _ node: CairnNode, _ memory: InstanceMemory) throws -> LargeFile
    {
        var buffer = InstanceBuffer(node)
        let context = message.context
        let uid = message.command[.affectedInstance] ?? ""
        try buffer.append(
            DICOMWriter.header(sopClass: context.sopClass, instance: uid, context.syntax))
        try readDataSet(of: message) { piece in
            try buffer.append(piece)
            try memory.reserve(buffer.heldBytes, for: self)
        }
        let file = try buffer.finish()
        try memory.reserve(file.workingBytes, for: self)
        return file
    }

    /// Sends a request, and returns the data sets of its pending responses.
    ///
    /// - Throws: `Refusal` unless it ends without a failure.
    @discardableResult
    func ask(_ request: Message, _ dataSet: TextDataSet, resultsMax: Int = 1_000) throws
        -> [TextDataSet]
    {
        try send(request, dataSet.encoded(request.context.syntax))
        var results: [TextDataSet] = []
        while results.count <= resultsMax, let response = try receive(), response.answers(request),
            let status = response[.status]
        {
            if response.hasDataSet { results.append(try attributes(of: response)) }
            if status >> 8 == 0xff { continue }
            guard status == 0 || status == Status.warning.rawValue && response[.failedCount] == 0
            else { throw Self.refusal(status) }
            return results
        }
        throw AssociationError("the peer did not finish its answer, or has too many results")
    }

    /// C-STORE. Returns whether the receiver warned, and whether it cancelled `retrieval`.
    ///
    /// - Parameter retrieval: the request of which it is a sub-operation, and who made that.
    func store(
        _ instance: ImageArchive.Instance, id: Int, _ memory: InstanceMemory,
        for retrieval: (request: Message, title: String)? = nil
    ) async throws -> (hasWarning: Bool, isCancelled: Bool) {
        let offered = contexts.filter { $0.isOutbound && $0.sopClass == instance.sopClass }
        let usable = ([instance.syntax] + PresentationContext.fallbacks).flatMap { syntax in
            offered.filter { $0.syntax == syntax }
        }
        guard let context = usable.first else {
            throw Refusal(.warning, "The receiver takes no such SOP class or transfer syntax")
        }
        defer { memory.release(self) }
        try memory.reserve(instance.workingBytes, for: self)
        let dataSet = try await instance.dataSet(in: context.syntax)
        try memory.reserve(dataSet.workingBytes, for: self)
        var store = Message(.store, id: id, instance: instance.uid, on: context)
        var isCancelled = false
        if let retrieval, retrieval.request.kind == .move {
            store.command.set(.originatorTitle, .ae, retrieval.title)
            store[.originatorID] = retrieval.request[.messageID]
        }
        try await send(store, streaming: dataSet)
        while let message = try receive() {
            if message.answers(store), let status = message[.status] {
                guard status <= 1 || status >> 12 == 0xb else {
                    throw Self.refusal(status, isCancelled)
                }
                return (status != 0, isCancelled)
            }
            guard message.kind == .cancel, retrieval?.request.kind == .get else { break }
            if message[.respondedID] == retrieval?.request[.messageID] { isCancelled = true }
        }
        throw AssociationError("the peer did not answer a C-STORE request")
    }

    private static func refusal(_ status: Int, _ isCancelled: Bool = false) -> Refusal {
        Refusal(
            isCancelled ? .cancelled : .warning,
            "The receiver answered with status \(String(status, radix: 16))")
    }
}
