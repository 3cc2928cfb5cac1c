import CairnKit
import DocumentExchangeParser

/// The transactions of XDS.b, by their WS-Addressing action.
enum XDSTransaction: String {
    case provide = "urn:ihe:iti:2007:ProvideAndRegisterDocumentSet-b"
    case query = "urn:ihe:iti:2007:RegistryStoredQuery"
    case retrieve = "urn:ihe:iti:2007:RetrieveDocumentSet"

    /// The element in the body of a request.
    var element: String {
        switch self {
        case .provide: "ProvideAndRegisterDocumentSetRequest"
        case .query: "AdhocQueryRequest"
        case .retrieve: "RetrieveDocumentSetRequest"
        }
    }

    func failure(_ error: RegistryError) -> SOAPReply {
        let response = RegistryResponse(errors: [error])
        return switch self {
        case .provide: SOAPReply(body: response.markup)
        case .query: SOAPReply(body: response.query([]))
        case .retrieve: SOAPReply(body: response.retrieval([]))
        }
    }
}

/// What an XDS.b system needs to know of this node.
struct XDSConfiguration: Codable {
    enum CodingKeys: String, CodingKey {
        case repositoryID = "repository_unique_id", repository, registry
    }

    let repositoryID, repository, registry: String
}

/// `/xds`.
extension ExchangeHandler {
    var repositoryID: String { node.identity.member.oid }

    func xdsConfiguration() -> XDSConfiguration {
        XDSConfiguration(
            repositoryID: repositoryID, repository: call.origin + "/xds/repository",
            registry: call.origin + "/xds/registry")
    }

    /// Answers a SOAP request for one of these transactions.
    func xds(_ offered: [XDSTransaction]) async throws -> Response {
        guard SOAPMessage.takes(call.header(.contentType)) else {
            throw NodeError(
                .unsupportedMediaType,
                "the body must be \(SOAPMessage.mediaType) or multipart/related")
        }
        return try await call.body.collect(
            limitBytes: GatewayLimits.jsonBodyBytesMax, expansion: 4
        ) { body in
            var messageID: String?
            do {
                let message = try SOAPMessage(body, contentType: call.header(.contentType))
                messageID = message.messageID
                let request = try message.request()
                let transaction = try Self.transaction(message, request, among: offered)
                return try await reply(transaction, request, message, body).response(
                    action: transaction.rawValue + "Response", to: messageID,
                    isMultipart: message.isMultipart || transaction == .retrieve)
            } catch let fault as SOAPFault {
                // SOAP 1.2 part 2, table 20.
                let status: HTTPResponse.Status =
                    fault.code == "Sender" ? .badRequest : .internalServerError
                return SOAPReply(body: fault.markup).response(
                    action: Namespace.addressing
                        + (fault.subcode == nil ? "/soap/fault" : "/fault"),
                    to: messageID, isMultipart: false, status: status)
            }
        }
    }

    private static func transaction(
        _ message: SOAPMessage, _ request: XMLTree, among offered: [XDSTransaction]
    ) throws -> XDSTransaction {
        guard let action = message.action else {
            throw SOAPFault(
                subcode: "MessageAddressingHeaderRequired", reason: "The Action header is missing.")
        }
        guard let transaction = offered.first(where: { $0.rawValue == action }) else {
            let actions = offered.map(\.rawValue).joined(separator: " and ")
            throw SOAPFault(subcode: "ActionNotSupported", reason: "This URL takes \(actions).")
        }
        guard request.name == transaction.element else {
            throw SOAPFault(reason: "The body of this action must be \(transaction.element).")
        }
        return transaction
    }

    private func reply(
        _ transaction: XDSTransaction, _ request: XMLTree, _ message: SOAPMessage, _ body: [UInt8]
    ) async throws -> SOAPReply {
        let xds = XDSRegistry(
            registry: Registry(reader: try reader, omitsData: transaction == .query),
            repositoryID: repositoryID, fhirBase: call.fhirBase)
        do {
            switch transaction {
            case .provide: return try await provide(request, message, body)
            case .retrieve: return try await xds.retrieve(request)
            case .query:
                var query = try StoredQuery(request, xds)
                let objects = try await query.run()
                let warnings = [xds.registry.reader.withheldCopies].compactMap { $0 }.map {
                    RegistryError(.registry, $0.message, isWarning: true)
                }
                return SOAPReply(body: RegistryResponse(errors: warnings).query(objects))
            }
        } catch let error as RegistryError {
            return transaction.failure(error)
        } catch let error as NodeError where ![.forbidden, .unauthorized].contains(error.code) {
            return transaction.failure(RegistryError(error, isWrite: transaction == .provide))
        }
    }

    private func provide(
        _ request: XMLTree, _ message: SOAPMessage, _ body: [UInt8]
    ) async throws -> SOAPReply {
        // Readers retrieve from the same URL, so the route's permission does not cover this.
        guard
            Permissions.decide(
                .roles(Permissions.authors), try caller, subject: nil,
                home: node.identity.member) == .permitted
        else { throw NodeError(.forbidden, "you have no role that may write records") }
        let provided = try ProvideRequest(request, message, repositoryID)
        let (_, warnings) = try await submit(
            try provided.entries.map { try $0.parsed() }, by: .xds, body: body,
            options: [SubmissionImporter.typeOption: call.header(.contentType) ?? ""])
        return SOAPReply(body: RegistryResponse(errors: provided.warnings + warnings).markup)
    }
}

extension RegistryError {
    /// More than a sender corrects in one go.
    private static let issuesShownMax = 3

    init(_ error: NodeError, isWrite: Bool) {
        let code: Code =
            switch error.code {
            case .badRequest where isWrite, .unprocessable where isWrite: .registryMetadata
            case .busy, .conflict, .preconditionFailed: .busy
            case .unavailable, .halted: .unavailable
            case .tooLarge, .storageFull: .outOfResources
            default: .registry
            }
        let details = error.issues.filter(\.isError).prefix(Self.issuesShownMax).map(\.diagnostics)
        self.init(
            code, ([error.message] + details.filter { $0 != error.message }).joined(separator: "; ")
        )
    }
}
