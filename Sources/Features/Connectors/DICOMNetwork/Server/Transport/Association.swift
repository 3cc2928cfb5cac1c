import CDCMTK
import CairnKit
import Glibc
import Imaging
import ImagingParser
import NIOCore
import NIOSSL

/// One DICOM association in either direction. DCMTK blocks, so each has a thread.
actor Association {
    /// An admitted peer.
    struct Requester: Sendable {
        let title: String
        let address: String
        let peer: DICOMSettings.Peer
        /// The fingerprint of the peer's certificate; `nil` without TLS.
        let fingerprint: Digest?

        /// The workstation that audit events and Provenance name.
        var workstation: String { "DICOM \(title) \(address)" }
    }

    /// The timeout for TLS and negotiation together, and for a release.
    private static let negotiationTime = Duration.seconds(15)
    /// Commands have some 200 bytes.
    private static let commandBytesMax = 4 << 10
    /// How much of an instance is read and sent at once.
    private static let pieceBytes = 8 << 20

    /// The accepted ones.
    private(set) var contexts: [PresentationContext] = []
    private let settings: DICOMSettings
    private let thread = BlockingThread()
    private let stream = SocketStream()
    private lazy var handle = cairn_association_new(stream.callbacks)

    nonisolated var unownedExecutor: UnownedSerialExecutor { thread.asUnownedSerialExecutor() }

    private init(_ settings: DICOMSettings) { self.settings = settings }

    /// Closes it after `body`, with an abort unless it was released.
    static func with<Value>(
        _ settings: DICOMSettings, _ body: (Association) async throws -> Value
    ) async throws -> Value {
        let association = Association(settings)
        let result: Result<Value, any Error>
        do { result = .success(try await body(association)) } catch { result = .failure(error) }
        await association.close()
        return try result.get()
    }

    private func close() {
        stream.writeTime = nil
        stream.allow(.seconds(1))
        cairn_association_free(handle)
        stream.close()
    }

    // MARK: Negotiation

    /// Negotiates with a caller. DCMTK reads nothing from one whose certificate or address is
    /// unknown.
    func accept(_ socket: Int32, from address: String, _ tls: NIOSSLContext?, nowSeconds: Int)
        throws -> Requester
    {
        try stream.adopt(socket)
        stream.allow(min(Self.negotiationTime, settings.idleTime))
        var certificate: NIOSSLCertificate?
        if let tls, try stream.beginsWithTLS() {
            let handler = NIOSSLServerHandler(context: tls) { [settings] chain, verdict in
                let isKnown = chain.prefix(1).contains {
                    $0.notValidBefore <= nowSeconds && nowSeconds <= $0.notValidAfter
                        && settings.expects(address, $0)
                }
                verdict.succeed(isKnown ? .certificateVerified : .failed)
            }
            try stream.secure(with: handler)
            certificate = try stream.peerCertificate()
        }
        guard settings.expects(address, certificate) else {
            throw AssociationError("no peer may call from this address without TLS")
        }
        try check(cairn_association_receive(handle, socket))
        let calling = title(isCalling: true)
        let called = title(isCalling: false)
        guard let peer = settings.peer(calling, address, certificate) else {
            cairn_association_reject(handle, true)
            throw AssociationError(
                "the calling AE title [\(calling)] is not enrolled for this address or certificate")
        }
        guard called == settings.title else {
            cairn_association_reject(handle, false)
            throw AssociationError("the called AE title [\(called)] is not \(settings.title)")
        }
        acceptContexts()
        try check(cairn_association_acknowledge(handle))
        stream.writeTime = settings.idleTime
        return Requester(
            title: calling, address: address, peer: peer,
            fingerprint: try certificate.map { Digest.sha256(try $0.toDERBytes()) })
    }

    /// Empty if it is invalid.
    private func title(isCalling: Bool) -> String {
        var text = String(cString: cairn_association_title(handle, isCalling)).drop { $0 == " " }
        while text.last == " " { text.removeLast() }
        return DICOMSettings.isTitle(String(text)) ? String(text) : ""
    }

    private func acceptContexts() {
        var proposed: [PresentationContext] = []
        while let one = cairn_association_proposal(handle, proposed.count)?.pointee {
            proposed.append(
                PresentationContext(
                    id: one.id, sopClass: String(cString: one.abstract_syntax),
                    syntax: TransferSyntax(String(cString: one.transfer_syntax)),
                    isOutbound: one.is_provider))
        }
        for (id, choices) in Dictionary(grouping: proposed, by: \.id) {
            guard let service = ServiceClass(choices[0].sopClass) else { continue }
            let syntax = service.syntax(of: choices.map(\.syntax))
            if cairn_association_accept(handle, id, syntax?.uid) {
                contexts += choices.filter { $0.syntax == syntax }.prefix(1)
            }
        }
    }

    /// Connects to an enrolled destination.
    func request(_ title: String, proposing proposed: [PresentationContext]) throws {
        guard let peer = settings.peers[title], let (host, port) = peer.sendTo else {
            throw AssociationError("the destination is not enrolled")
        }
        if let tls = try settings.clientContext(to: peer) {
            // TLS checks an IP address against the certificate without being told a name.
            let name = host.contains(where: \.isLetter) ? host : nil
            try stream.secure(with: try NIOSSLClientHandler(context: tls, serverHostname: name))
        }
        for one in proposed {
            try check(
                cairn_association_propose(
                    handle, one.id, one.sopClass, one.syntax.uid,
                    ServiceClass(one.sopClass) == .commitment))
        }
        stream.allow(Self.negotiationTime)
        try check(
            cairn_association_request(handle, "\(host):\(port)", settings.title, title),
            "it is unreachable, or rejects the node")
        contexts = proposed.filter { cairn_association_is_accepted(handle, $0.id) }
        stream.writeTime = settings.idleTime
    }

    func release() {
        stream.writeTime = Self.negotiationTime
        cairn_association_release(handle)
    }

    // MARK: Messages

    /// `nil` once the peer has released the association.
    func receive() throws -> Message? {
        var bytes: [UInt8] = []
        let context = try read(isCommand: true) { piece in
            bytes += piece
            try check(bytes.count <= Self.commandBytesMax, "a command is too long")
        }
        guard let context else { return nil }
        do {
            return Message(context: context, command: try TextDataSet(bytes, .implicitLittleEndian))
        } catch is DICOMError { throw AssociationError("a command is malformed") }
    }

    /// Hands over the pieces of the data set that follows a command. Once `take` throws, the rest
    /// is read and dropped.
    func readDataSet(of message: Message, _ take: ([UInt8]) throws -> Void) throws {
        guard message.hasDataSet else { throw Refusal(.unableToProcess, "The data set is missing") }
        var refusal: (any Error)?
        let context = try read(isCommand: false) { piece in
            guard refusal == nil else { return }
            do { try take(Array(piece)) } catch { refusal = error }
        }
        try check(context == message.context)
        if let refusal { throw refusal }
    }

    /// Whether the peer sends something within a time.
    func hasInput(within time: Duration) throws -> Bool {
        stream.allow(settings.idleTime)
        return try stream.hasInput()
            || SocketStream.wait(stream.socket, for: POLLIN, until: .now + time)
    }

    func send(_ message: Message, streaming dataSet: LargeFile) async throws {
        var message = message
        message.hasDataSet = true
        let id = message.context.id
        let command = message.bytes
        let size = dataSet.sizeBytes
        try check(cairn_association_write(handle, id, true, command, command.count, true))
        for start in stride(from: 0, to: size, by: Self.pieceBytes) {
            let end = min(start + Self.pieceBytes, size)
            var piece: [UInt8]
            // Only an abort can end half a data set.
            do { piece = try await dataSet.read(start..<end) } catch {
                throw AssociationError(error.loggedReason)
            }
            // A deflated data set may have an odd length, which a fragment must not have.
            if piece.count % 2 == 1 { piece.append(0) }
            try check(cairn_association_write(handle, id, false, piece, piece.count, end == size))
        }
    }

    func send(_ message: Message, _ dataSet: [UInt8]? = nil) throws {
        var message = message
        message.hasDataSet = dataSet != nil
        let id = message.context.id
        let command = message.bytes
        try check(cairn_association_write(handle, id, true, command, command.count, true))
        guard let dataSet else { return }
        try check(cairn_association_write(handle, id, false, dataSet, dataSet.count, true))
    }

    /// Whether a C-CANCEL has arrived for the request that is being answered.
    func isCancelled(_ request: Message) throws -> Bool {
        try Task.checkCancellation()
        stream.allow(settings.idleTime)
        guard try stream.hasInput() else { return false }
        let message = try receive()
        try check(message?.kind == .cancel)
        return message?[.respondedID] == request[.messageID]
    }

    /// Reads the fragments of a command or a data set; `nil` for a release.
    private func read(isCommand: Bool, _ take: (UnsafeBufferPointer<UInt8>) throws -> Void) throws
        -> PresentationContext?
    {
        var fragment = cairn_fragment()
        var context = PresentationContext?.none
        repeat {
            stream.allow(settings.idleTime)
            let result = cairn_association_read(handle, &fragment)
            if result == 0 { return nil }
            context = context ?? contexts.first { $0.id == fragment.context }
            try check(
                result > 0 && fragment.is_command == isCommand && fragment.context == context?.id)
            try take(UnsafeBufferPointer(start: fragment.bytes, count: fragment.count))
        } while !fragment.is_last
        return context
    }

    private func check(
        _ isGood: Bool, _ reason: String = "the peer aborted, or broke the protocol"
    ) throws {
        guard isGood else { throw stream.failure ?? AssociationError(reason) }
    }
}
